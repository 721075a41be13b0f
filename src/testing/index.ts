// The entry of `hedgerow-client/testing`, for Vitest, Jest and other test runners on Node and Bun.
export { startNode, type TestNode, type TestNodeOptions } from "./start-node.ts";
