/** The faults in the meaning of an expression that its two notations share: DynamoDB's own, and PartiQL. */

import { type ValueType, typeOf } from "../values/attribute-value.ts";
import { describePath, treeOf } from "./paths.ts";
import type { Path, Term } from "./syntax-tree.ts";

export type Fault =
  | "parentheses"
  | "function"
  | "misuse"
  | "reserved"
  | "section"
  | "name"
  | "value"
  | "overlap"
  | "conflict"
  | "action"
  | "operand";

export abstract class Faults {
  /** Throws the fault, or keeps it to be thrown later. */
  abstract note(fault: Fault, message: string): void;

  /** Whether `note` would keep this fault. If not, its message need not be built. */
  protected isWorst(_fault: Fault): boolean {
    return true;
  }

  checkCollisions(paths: readonly Path[]): void {
    if (paths.length === 1) return;
    treeOf(paths, (collision, first, second) => {
      if (!this.isWorst(collision)) return;
      this.note(
        collision,
        `Two document paths ${collision} with each other; must remove or rewrite one of these paths; ` +
          `path one: ${describePath(first)}, path two: ${describePath(second)}`,
      );
    });
  }

  checkTermTypes(operator: string, operands: readonly Term[], type: ValueType): void {
    for (const term of operands)
      if (term.kind === "value" && term.value[type] === undefined) this.noteOperandType(operator, typeOf(term.value));
  }

  noteOperandType(operator: string, type: string): void {
    this.note(
      "operand",
      `Incorrect operand type for operator or function; operator or function: ${operator}, operand type: ${type}`,
    );
  }

  noteMissingPath(operator: string): void {
    this.note("operand", `Operator or function requires a document path; operator or function: ${operator}`);
  }
}
