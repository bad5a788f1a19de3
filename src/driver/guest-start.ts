/** The code that a guest's driver needs in addition to that of a light client. */

export { denialError } from "../core/access/access-errors.ts";
export { OwnStanding } from "../core/access/own-standing.ts";
