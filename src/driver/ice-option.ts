/** The option `iceServers` of a store, a server and the Vite plugin. */

import { InvalidArgumentError, type Kind } from "./arguments.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../wire/ice-list.ts";

/** `nothing` tells the caller what was not done. A function's result is checked each time it is called. */
export function iceOption(nothing: string): Kind {
  const wanted = `${ICE_SERVERS_WANTED}, or a function that returns one`;
  return {
    wanted,
    own: (given, of) => {
      if (typeof given === "function") return given.bind(of) as unknown;
      const list = checkIceServers(given);
      if (typeof list !== "string") return list;
      throw new InvalidArgumentError(
        `The option \`iceServers\` cannot be used: ${list}. ${nothing} It must be ${wanted}.`,
      );
    },
  };
}
