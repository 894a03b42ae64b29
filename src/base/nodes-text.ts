/** Formats node ids as 'node 1' or 'nodes 1, 2 and 3'. */
export function nodesText(ids: readonly number[]): string {
  return ids.length === 1 ? `node ${ids[0]}` : `nodes ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`
}
