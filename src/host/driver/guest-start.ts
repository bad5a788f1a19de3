/** The code that a guest's driver needs in addition to that of a light client. */

export { denialError } from "../../core/extensions/access/access-errors.ts";
export { OwnStanding } from "../../core/extensions/access/own-standing.ts";
