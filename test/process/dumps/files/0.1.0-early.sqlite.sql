-- {"commit":"3ca1cb9","writtenAt":1799215852820,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:19598","timestamp":1799215852635573},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:19598","timestamp":1799215852617980}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:19598","timestamp":1799215852655885}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMSYB3Y46ETHF35SEA7Y32R","value":"","leader":"127.0.0.1:19598","timestamp":1799215852671397}]},"lockToken":"1799215852748348"}}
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
INSERT INTO hedgerow_meta VALUES ('last_token', 1799215852748348);
INSERT INTO hedgerow_meta VALUES ('token_bound/an-earlier-boot', 1799215862596294);
INSERT INTO locktable VALUES ('hedge/spindle/lockname/hedgerow', 738270161, 'an-earlier-boot', 1799215852596294, '127.0.0.1:19598', 4000);
INSERT INTO locktable VALUES ('jobs', 738422186, 'an-earlier-boot', 1799215852748348, '127.0.0.1:19598', 4000);
INSERT INTO logtable VALUES (1799215852617980, 'keys/history', '1', 'first', '127.0.0.1:19598');
INSERT INTO logtable VALUES (1799215852635573, 'keys/history', '2', 'two
lines of "€"', '127.0.0.1:19598');
INSERT INTO logtable VALUES (1799215852655885, 'keys/register', '-', 'newer', '127.0.0.1:19598');
INSERT INTO logtable VALUES (1799215852671397, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '01MBMSYB3Y46ETHF35SEA7Y32R', '', '127.0.0.1:19598');
INSERT INTO logtable VALUES (1799215852708981, '__hedge/semaphore/exports', 'limit=1', 'delete-on-empty', '127.0.0.1:19598');
INSERT INTO logtable VALUES (1799215852709011, '__caller=127.0.0.1:19598', '__hedge/semaphore/exports', '{"owner":"127.0.0.1:19598","holder":"127.0.0.1:19598","incarnation":1799215852362,"grant":"01MBMSYB4CZQZHWA9NEBTP9Y96"}', '127.0.0.1:19598');
