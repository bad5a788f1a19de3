/** Installs the packages that `npm start` leaves out, for the npm scripts that a reader of the manual runs next. */

import { installPackages, requireNode } from "./packages.mjs";

requireNode();
await installPackages();
