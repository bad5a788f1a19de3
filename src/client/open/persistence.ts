/** Asks the browser not to evict the site's data, and remembers its answer for the status of a store. */

/** The page or the user may get the permission later, which no event announces. */
const READ_AGAIN_MS = 5_000;

/** Returns a store's `persistent` part. With `asks`, it requests the permission; otherwise it only looks. */
export function persistence(asks: boolean): (onChange: () => void) => boolean | undefined {
  let answer: boolean | undefined;
  let readAt = performance.now();
  let changed = (): void => undefined;
  async function learn(call: "persist" | "persisted"): Promise<void> {
    // This browser or frame may not allow persistent storage. The store works without it.
    const isGranted = await (async () => navigator.storage[call]())().catch(() => false);
    if (answer === true || answer === isGranted) return;
    answer = isGranted;
    changed();
  }
  // Firefox answers a request only once its user has, so the present state is read too.
  void learn("persisted");
  if (asks) void learn("persist");
  return (onChange) => {
    changed = onChange;
    if (answer === false && performance.now() - readAt >= READ_AGAIN_MS) {
      readAt = performance.now();
      void learn("persisted");
    }
    return answer;
  };
}
