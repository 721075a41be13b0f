throw new Error("hedgerow runs on Bun: install Bun by npm install -g --allow-scripts=bun bun, or use hedgerow/client, which runs everywhere");
export let Hedgerow, HedgerowError, Integer, Rejected, ShardError, actor, jsonOf, keyState, maglev, memoryNetwork, method, multiprobe, queueFunctionName, queuedCall, rendezvous, ring, ringHash, shardKey, silentLogger, textOf;
