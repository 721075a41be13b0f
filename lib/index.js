throw new Error("hedgerow runs on Bun: install Bun by npm install -g bun, or use hedgerow/client, which runs everywhere");
export let Hedgerow, HedgerowError, Rejected, ShardError, jsonOf, keyState, maglev, memoryNetwork, multiprobe, rendezvous, ring, ringHash, shardKey, silentLogger, textOf;
