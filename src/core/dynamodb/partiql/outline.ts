/**
 * What a PartiQL request does, judged without parsing it. The gateway routes a request by its outline, and the engine
 * uses the same outline, so they agree even about a malformed statement. Any JSON is accepted, and nothing throws.
 */

import type { Request } from "../operation.ts";
import { STATEMENT_LENGTH_MAX, type Token, tokensOf } from "./tokens.ts";

interface StatementOutline {
  /** Undefined for a statement that the engine will refuse. EXISTS counts as a write, in a transaction. */
  readonly access: "read" | "write" | undefined;
  readonly table: string | undefined;
  readonly index: string | undefined;
}

export interface Outline {
  readonly statements: readonly StatementOutline[];
  readonly isWrite: boolean;
  /** Whether only the leader may serve it, if it is a read. */
  readonly isConsistent: boolean;
}

/** The most statements that any request may have. */
const STATEMENTS_MAX = 100;
const WRITE_VERBS = ["INSERT", "UPDATE", "DELETE", "FROM"];
const BEFORE_TABLE = ["FROM", "INTO", "UPDATE"];

export const isPartiQl = (action: string): boolean =>
  action === "ExecuteStatement" || action === "BatchExecuteStatement" || action === "ExecuteTransaction";

/** `action` must be one of PartiQL's. */
export function outlineOf(action: string, request: Request): Outline {
  const isTransaction = action === "ExecuteTransaction";
  const given =
    action === "ExecuteStatement" ? [request] : request[isTransaction ? "TransactStatements" : "Statements"];
  const members = (Array.isArray(given) ? given.slice(0, STATEMENTS_MAX) : []).map((each) => Object(each) as Request);
  const statements = members.map(({ Statement }) =>
    statementOutline(typeof Statement === "string" ? Statement : "", isTransaction),
  );
  return {
    statements,
    isWrite: statements.some(({ access }) => access === "write"),
    isConsistent: isTransaction || members.some(({ ConsistentRead }) => Boolean(ConsistentRead)),
  };
}

function statementOutline(statement: string, isTransaction: boolean): StatementOutline {
  const tokens = tokensOf(statement.slice(0, STATEMENT_LENGTH_MAX));
  const next = (): Token | undefined => tokens.next().value ?? undefined;
  const name = (): string | undefined => {
    const token = next();
    return token?.kind === "word" || token?.kind === "name" ? token.text : undefined;
  };
  let token = next();
  const verb = token!.upper;
  const isWrite = WRITE_VERBS.includes(verb) || (isTransaction && verb === "EXISTS");
  while (token !== undefined && !BEFORE_TABLE.includes(token.upper)) token = next();
  return {
    access: isWrite ? "write" : verb === "SELECT" ? "read" : undefined,
    table: name(),
    index: next()?.upper === "." ? name() : undefined,
  };
}
