import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { startSignaling } from "./http-server.ts";
import { newCertificate } from "./certificate.ts";

const OFFER = { Connection: "Upgrade, HTTP2-Settings", Upgrade: "h2c", "HTTP2-Settings": "AAMAAABk", "X-Name": "é" };

async function offerH2c(url: string, body?: string): Promise<[number | undefined, string]> {
  const options = { method: body === undefined ? "GET" : "POST", headers: OFFER, rejectUnauthorized: false };
  const request = (url.startsWith("https") ? https : http).request(url, options).end(body && Buffer.from(body));
  const [response] = (await once(request, "response")) as [http.IncomingMessage];
  return [response.statusCode, await text(response)];
}

test.each(["http", "https"])(
  "an application's %s server answers a request that offers h2c as usual",
  async (scheme) => {
    const echo: http.RequestListener = (request, response) =>
      void text(request).then((body) =>
        response.end(`${request.url} ${String(request.headers["x-name"])} ${body.length}`),
      );
    const own = scheme === "http" ? http.createServer(echo) : https.createServer(await newCertificate([]), echo);
    onTestFinished(() => own.close().closeAllConnections());
    await once(own.listen(0, "127.0.0.1"), "listening");
    const server = await startSignaling({ port: 0, http: own });
    onTestFinished(() => server.close());
    const base = `${scheme}://127.0.0.1:${server.port}`;
    expect(await offerH2c(`${base}/orders?page=2`)).toEqual([200, "/orders?page=2 é 0"]);
    expect(await offerH2c(`${base}/sign-in`, "x".repeat(1_000_000))).toEqual([200, "/sign-in é 1000000"]);
    await once(new WebSocket(server.signalAddress, { rejectUnauthorized: false }), "open");
    await server.close();
    expect(await offerH2c(`${base}/later`)).toEqual([200, "/later é 0"]);
  },
);

test("Tabring's own server answers /health to a request that offers h2c, with and without TLS", async () => {
  const server = await startSignaling({ port: 0, certificate: await newCertificate([]) });
  onTestFinished(() => server.close());
  for (const scheme of ["http", "https"])
    expect(await offerH2c(`${scheme}://127.0.0.1:${server.port}/health`)).toEqual([200, "ok\n"]);
});
