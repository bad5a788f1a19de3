/** Keeps the short code of the class link registered with the server while the teacher's page is open. */

import type { Invite } from "../shared/invite.ts";
import { closeCode, openCode } from "./join-code.ts";

/** After a restart of the server, the code works again within this time. */
const RENEW_MS = 4_000;

/** Call during component initialization. `grantOf` returns undefined while the class is closed to newcomers. */
export function shortCode(teacher: Invite, grantOf: () => string | undefined): { readonly text: string | undefined } {
  const grant = $derived(teacher.sameBrowser === true ? undefined : grantOf());
  let known = $state.raw<{ readonly grant: string; readonly code: string }>();
  let registered: string | undefined;
  let isBusy = false;

  // One request at a time, so that a late renewal cannot bring back a code that was withdrawn.
  async function update(): Promise<void> {
    if (isBusy) return;
    isBusy = true;
    const wanted = grant;
    if (registered !== undefined && registered !== wanted) await closeCode(teacher, registered);
    registered = wanted;
    if (wanted !== undefined) {
      const code = await openCode(teacher, wanted);
      if (code !== undefined) known = { grant: wanted, code };
    }
    isBusy = false;
  }

  $effect(() => {
    void grant;
    void update();
    const timer = setInterval(() => void update(), RENEW_MS);
    return () => clearInterval(timer);
  });

  return {
    get text() {
      return known !== undefined && known.grant === grant ? known.code.replace(/^.{4}/, "$& ") : undefined;
    },
  };
}
