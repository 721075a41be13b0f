// A program with the library, whose options are the JSON of its argument. Prints one line of JSON when it has started.
import { Hedgerow, type HedgerowOptions } from "../../../src/index.ts";

const options = JSON.parse(process.argv[2] ?? "{}") as HedgerowOptions;
const node = await Hedgerow.start({
  address: "127.0.0.1:0",
  lease: "60s",
  onSend: () => "the program's reply",
  ...options,
});
const modules = Object.keys(require.cache).filter((path) => /\/src\/http\/|\/hono\//.test(path));
console.log(JSON.stringify({ url: node.httpUrl, address: node.address, modules }));
