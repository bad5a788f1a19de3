/** The demo's guest roles. Members enforce them, so a modified page can do no more than this file allows. */

import type { Role } from "../../src/client/api.ts";
import { ROOM_ACCESS } from "../class/room/room-access.ts";

export const PUPIL = "pupil";
export const CART_VIEWER = "cart-viewer";

/** The roll call has a channel per direction, so a student can neither speak as the teacher nor hear classmates. */
export const TO_PUPILS = "class/to-pupils";
export const TO_TEACHER = "class/to-teacher";

/** The id prefix of the carts that students open by name. They cannot open any other cart except their own. */
export const CLASS_CARTS = "class/";

const SHOP_CHANNELS = ["rare-books", "hint-news", "shop-build"];

/** While the class is stopped, answers are read-only. The shop stays writable, so no cart change is lost. */
export function pupilRole(isStopped: boolean): Role {
  const shop = ["carts/{self}", `carts/${CLASS_CARTS}*`, "sessions/{self}", "sales/"];
  return {
    read: ["class/now", "class/hold", "answers/{self}", "histories/{self}", "catalogue/", "tabs/", ...ROOM_ACCESS.read],
    write: [...(isStopped ? [] : ["answers/{self}", "histories/{self}"]), ...shop, ...ROOM_ACCESS.write],
    channels: {
      listen: [TO_PUPILS, ...SHOP_CHANNELS, ...ROOM_ACCESS.listen],
      send: [TO_TEACHER, ...SHOP_CHANNELS, ...ROOM_ACCESS.send],
    },
    tables: { write: ["rare-books/alice"] },
    // One record has the answers of everyone who shares a device, and each scan of the QR code opens another tab.
    limits: { valueBytes: 262_144, links: 16 },
  };
}

/** The grant's scope is the cart's id. */
export const CART_VIEWER_ROLE: Role = { read: ["carts/{scope}"] };

/** Options for a listener on a guest's page. The page explains a loss of access once, from the store's status. */
export const IGNORE_REFUSAL = { onError: (): void => undefined };
