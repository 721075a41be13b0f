import * as library from "socket.io-adapter";
import { usageError } from "../errors.ts";

// Any version of this peer can be installed. Without this check, an old one would fail in a class's `extends`, or at another server's request.
if (typeof library.Adapter?.prototype.broadcastWithAck !== "function")
  throw usageError(
    "the installed socket.io-adapter is too old for hedgerow-client/socket.io: install socket.io@4.8 and socket.io-adapter@2.5",
  );

/** Socket.IO's adapter for the sockets of one process. */
export const BaseAdapter: typeof library.Adapter = library.Adapter;
