/**
 * The name of a node as the lab shows it. Actions and links keep lowercase names, but in a sentence the node "a" would
 * read as an article.
 */
export function nodeLabel(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}

/** In the messages of the lab, "a" is a node before these words, and the article before any other word. */
const AFTER_NODE = /^(is|has|does|cannot|leaves|joins|takes|reads|already|any|for|by|never|\w+=.*)$/;

/**
 * Capitalises the nodes in a text from the simulator, whose own words cannot change because they are part of a run's
 * hash. Quoted values and keys such as "carts/a" are left alone.
 */
export function withNodeLabels(text: string, nodes: readonly { readonly name: string }[]): string {
  const isNode = (word: string): boolean => nodes.some(({ name }) => name === word);
  return text.replaceAll(/"[^"]*"|[\p{L}\d/_-]+(?= ([a-z][\w=]*)|)/gu, (word, next: string | undefined) => {
    const isArticle = word === "a" && next !== undefined && !isNode(next) && !AFTER_NODE.test(next);
    return isNode(word) && !isArticle ? nodeLabel(word) : word;
  });
}
