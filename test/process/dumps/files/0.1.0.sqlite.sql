-- {"commit":"104a0bd9","writtenAt":1799216013070,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:18698","timestamp":1799216011401400},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:18698","timestamp":1799216011391177}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:18698","timestamp":1799216011419506}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT3653NF43D6ZYBR8AWYGR","value":"","leader":"127.0.0.1:18698","timestamp":1799216011427788}]},"lockToken":"1799216011475942","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216011593594"},"interruptedTime":"2027-01-06T06:13:33.000Z"}}
PRAGMA journal_mode = wal;
PRAGMA application_id = 1212434258;
PRAGMA user_version = 1;
CREATE TABLE hedgerow_meta (
    name TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT, WITHOUT ROWID;
CREATE TABLE "locktable" (
    name TEXT PRIMARY KEY, heartbeat INTEGER, boot TEXT, token INTEGER, writer TEXT,
    lease INTEGER) STRICT, WITHOUT ROWID;
CREATE TABLE "logtable" (
      timestamp INTEGER PRIMARY KEY, key TEXT NOT NULL, id TEXT NOT NULL,
      value TEXT NOT NULL, leader TEXT NOT NULL) STRICT;
CREATE UNIQUE INDEX "logtable_by_id" ON "logtable" (id, key);
CREATE INDEX "logtable_by_key" ON "logtable" (key);
INSERT INTO hedgerow_meta VALUES ('last_token', 1799216011615043);
INSERT INTO hedgerow_meta VALUES ('token_bound/an-earlier-boot', 1799216021358161);
INSERT INTO hedgerow_meta VALUES ('wal', 1243723406911926);
INSERT INTO hedgerow_meta VALUES ('wal_base', 0);
INSERT INTO hedgerow_meta VALUES ('wal_confirmed', 1243723406911926);
INSERT INTO locktable VALUES ('hedge/spindle/lockname/hedgerow', 898379139, 'an-earlier-boot', 1799216011358161, '127.0.0.1:18698', 4000);
INSERT INTO locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', 3, NULL, NULL, '{"address":"127.0.0.1:18698","endpoint":"127.0.0.1:18698","incarnation":1799216011129,"missing":[]}', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/lease/hedgerow', NULL, NULL, NULL, '4000', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/shards/hedgerow', NULL, NULL, NULL, '13 rendezvous', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/0', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/1', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/10', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/11', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/12', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/2', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/3', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/4', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/5', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/6', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/7', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/8', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/9', NULL, NULL, 1799216011593594, 'hedge/spindle/session/hedgerow/01MBMT362VZSZY665Y4XB1F97V', NULL);
INSERT INTO locktable VALUES ('jobs', 898500504, 'an-earlier-boot', 1799216011475942, '127.0.0.1:18698', 4000);
INSERT INTO locktable VALUES ('schedule/interrupted', 897288929, 'an-earlier-boot', 1799216011615043, '127.0.0.1:18698', 10000);
INSERT INTO logtable VALUES (1799216011391177, 'keys/history', '1', 'first', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216011401400, 'keys/history', '2', 'two
lines of "€"', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216011419506, 'keys/register', '-', 'newer', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216011427788, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '01MBMT3653NF43D6ZYBR8AWYGR', '', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216011463228, '__hedge/semaphore/exports', 'limit=1', 'delete-on-empty', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216011463229, '__caller=127.0.0.1:18698', '__hedge/semaphore/exports', '{"owner":"127.0.0.1:18698","holder":"127.0.0.1:18698","incarnation":1799216011129,"grant":"01MBMT365KQDTKYBVC3KY8DVTA","cluster":"hedgerow"}', '127.0.0.1:18698');
INSERT INTO logtable VALUES (1799216013001169, 'schedule/interrupted', '-', '{"time":1799216013000,"attempt":1,"done":false}', '127.0.0.1:18698');
