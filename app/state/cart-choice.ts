/**
 * Chooses a tab's shopper and cart. The tab's saved state takes priority, then its link, then the browser's saved
 * state. A shopper's own cart has a random id, so others can find it only if it is shared.
 */

import { isCartId } from "../shared/invite.ts";
import { rememberTabFact, tabFact } from "../shared/remembered.ts";
import type { DeviceDisk } from "./device-disk.ts";
import { randomHex } from "./hash.ts";

export interface CartChoice {
  readonly own: string;
  readonly open: string;
}

export async function recallShopper(disk: DeviceDisk): Promise<void> {
  const last = await disk.read<string>("shopper");
  rememberTabFact(disk.cluster, "shopper", tabFact(disk.cluster, "shopper") ?? last);
}

export function rememberShopper(disk: DeviceDisk, name: string): void {
  void disk.write({ shopper: name });
}

export async function recallCart(disk: DeviceDisk, linked: string | undefined): Promise<CartChoice> {
  const valid = (id: string | undefined): string | undefined => (id !== undefined && isCartId(id) ? id : undefined);
  const ofTab = valid(tabFact(disk.cluster, "cart"));
  const ofBrowser = await disk.create("own-cart", ofTab ?? `${randomHex(2)}-${randomHex(2)}-${randomHex(2)}`);
  const own = ofTab ?? ofBrowser;
  const shared =
    ofTab === undefined ? (linked ?? (await disk.read<string>("shared-cart"))) : tabFact(disk.cluster, "shared-cart");
  return { own, open: valid(shared) ?? own };
}

export function rememberCart(disk: DeviceDisk, { own, open }: CartChoice): void {
  const shared = open === own ? undefined : open;
  rememberTabFact(disk.cluster, "cart", own);
  rememberTabFact(disk.cluster, "shared-cart", shared);
  void disk.write({ "shared-cart": shared });
}
