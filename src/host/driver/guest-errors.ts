/**
 * Rewords the errors of a guest's requests. A guest can do nothing about nodes, quorums and votes, so its errors speak
 * of its own connection. The class and all properties stay, and `cause` has the original text.
 */

const AWAY = "This device is offline or still connecting.";
const SILENT = "The request was not confirmed in time. The connection may be down, or the other side may be busy.";

interface Failure extends Error {
  readonly code?: string;
  readonly mayTakeEffect?: boolean;
  readonly operation?: string;
  readonly refused?: readonly string[];
}

/** Returns the error itself. One about a disk keeps its text, because that is no matter of the connection. */
export function forGuest<Given extends Failure>(error: Given, isLinked: boolean): Given {
  const { code = "", mayTakeEffect = false, operation, refused = [] } = error;
  if (!["quorum", "no-majority", "not-ready"].includes(code) || refused.length > 0) return error;
  const isUnready = code === "not-ready" && isLinked;
  const happened = isUnready ? "The connection is not ready for this request yet." : isLinked ? SILENT : AWAY;
  const safe = mayTakeEffect
    ? "The write may still take effect, but is not waiting on this device."
    : "Nothing was changed, and nothing from this call is waiting to be sent.";
  const id = code === "no-majority" && operation ? `\`operation: "${operation}"\`` : "the same operation id";
  const retry = `Retry${mayTakeEffect ? ` with ${id}` : ""} ${isLinked ? "in a moment" : "when online"}.`;
  return reworded(error, `${happened} ${safe} ${retry}`);
}

export function reworded<Given extends Error>(error: Given, message: string): Given {
  const { message: cause, stack } = error;
  return Object.assign(error, { message, cause, ...(stack && { stack: stack.replace(cause, () => message) }) });
}
