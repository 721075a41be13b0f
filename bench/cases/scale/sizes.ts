/** The name of a cluster's row. */
export function nameOf(nodes: number): string {
  return `${nodes} nodes`;
}
