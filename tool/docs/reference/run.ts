/** `npm run docs:reference`: writes the API reference from the doc comments. */

import { writeFileSync } from "node:fs";
import { readExports } from "./exports.ts";
import { PAGE, referencePage } from "./page.ts";

writeFileSync(PAGE, referencePage(readExports()));
