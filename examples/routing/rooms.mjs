// A service behind the router that names its process in each response. Its argument is its port, such as 3001.
import { createServer } from "node:http";

createServer((request, response) => {
  response.end(`${request.url} is at process ${process.pid}\n`);
}).listen(Number(process.argv[2]), "127.0.0.1");
