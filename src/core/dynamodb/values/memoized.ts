/**
 * Caches a function of an immutable object for as long as the object lives. One expression can refer to a large value
 * thousands of times, and a filter applies its operands to thousands of items.
 */

export function memoized<Key extends object, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new WeakMap<Key, Result>();
  return (key) => {
    let result = results.get(key);
    if (result === undefined) results.set(key, (result = compute(key)));
    return result;
  };
}
