# Builds an application's pages, and serves them with its Tabring server. See docs/deployment.md.
# Install the tarball from this folder as a regular dependency, because development dependencies are pruned.
FROM node:26-slim AS build
WORKDIR /app
COPY package.json package-lock.json tabring-*.tgz ./
RUN npm ci
COPY . .
# `--omit=dev` would keep Vite and Playwright, because Tabring names them as optional peers.
RUN npm run build && npm pkg delete devDependencies && npm prune --legacy-peer-deps

FROM node:26-slim
WORKDIR /app
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
RUN install -d -o node -g node -m 700 /data /backups
ENV PATH=/app/node_modules/.bin:$PATH PORT=8787
USER node
VOLUME /data
EXPOSE 8787
# A full or waiting server passes, because it still needs its tabs, and a restart would not help it.
HEALTHCHECK --start-period=60s CMD ["node", "-e", \
  "fetch(`http://127.0.0.1:${process.env.PORT}/health`).then(async (r) => process.exit(/^(ok|full|waiting)/.test(await r.text()) ? 0 : 1))"]
# No shell and no npx, so that SIGTERM reaches the server. Arguments of `docker run` are appended.
ENTRYPOINT ["tabring", "--host", "0.0.0.0", "--static", "dist", "--data", "/data", "--keep", \
  "--own-cluster-only", "--hide-secret", "--metrics"]
