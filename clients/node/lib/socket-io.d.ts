/// <reference lib="esnext.disposable" />
import { Adapter } from 'socket.io-adapter';
import { Logger, Cluster } from './client.js';

/** The result of `connect`, `attach` or `Hedgerow.start`. */
type TopicClient = Pick<Cluster, "publish" | "subscribe">;
interface AdapterOptions {
    /** Servers with the same prefix form one application. A scope needs the right `rw:PREFIX/*`. */
    readonly prefix: string;
    /** Called when this server may have missed events of other servers, at most every 5 s. Notify its own sockets with `io.local.emit`. */
    readonly onGap?: (() => unknown) | undefined;
    /** For a process without sockets, such as a worker. It gets no events, and no other server waits for it. `io.close()` fails if an event may be lost. Default: false. */
    readonly emitOnly?: boolean | undefined;
    /** Gets the warnings of gaps and of failed publishes. Default: stderr. */
    readonly logger?: Logger | undefined;
}

/**
 * Returns an adapter that connects Socket.IO servers through the cluster's topics. It connects in the background, so a server
 * also starts while the nodes are down. Await `io.close()` before you close the client. Throws `invalid_argument`.
 *
 * @example
 * const io = new Server(3000, { adapter: createAdapter(connect("http://127.0.0.1:9090"), { prefix: "chat" }) });
 */
declare function createAdapter(cluster: TopicClient, options: AdapterOptions): (namespace: Adapter["nsp"]) => Adapter;

export { createAdapter };
export type { AdapterOptions };
