/** Validates the `iceServers` option of a store, a server and the Vite plugin. */

import { InvalidArgumentError, type Kind } from "./arguments.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../wire/ice-list.ts";

/** `nothing` is the error's sentence about what was not done. A function's result is validated after each call. */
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
