/** `tabring/grant`: issues grants from the secret alone. It opens no store, socket or file, so it runs in any route. */

export { type IssueGrantOptions, issueGrant } from "./client/store/access/issue-grant.ts";
export type { Grant, GrantOptions } from "./client/api/access.ts";
