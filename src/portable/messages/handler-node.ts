/**
 * Adds `node` to the context of a handler, in place. The property is not enumerable: a program may log its context or
 * turn it into JSON, and a node is large, has cycles, and knows passwords.
 */
export function addNode<Context extends object, Node>(
  context: Context,
  node: Node,
): Context & { readonly node: Node } {
  return Object.defineProperty(context, "node", { value: node }) as Context & { node: Node };
}
