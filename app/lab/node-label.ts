/**
 * The name of a node as the lab shows it. Actions and links keep lowercase names, but in a sentence the node "a" would
 * read as an article.
 */
export function nodeLabel(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}
