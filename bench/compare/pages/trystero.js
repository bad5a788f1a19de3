import { joinRoom } from "trystero";

export async function share(server, show) {
  const room = joinRoom({ appId: "notes", relayConfig: { urls: [server] }, rtcConfig: { iceServers: [] } }, "notes");
  let today;
  const action = room.makeAction("today", { onMessage: (text) => show((today = text)) });
  room.onPeerJoin = (target) => today !== undefined && void action.send(today, { target });
  return (text) => (show((today = text)), action.send(text));
}
