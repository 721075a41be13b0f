-- {"commit":"57a2479a","writtenAt":1799216036128,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:16398","timestamp":1799216032631740,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:16398","timestamp":1799216032615441,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:16398","timestamp":1799216032641411,"version":"-@1799216032641411"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT3TW285TX78QTY7QXAG26","value":"","leader":"127.0.0.1:16398","timestamp":1799216032642789,"version":"01MBMT3TW285TX78QTY7QXAG26"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT3TWW0211QNF01RMD49PT","value":"","leader":"127.0.0.1:16398","timestamp":1799216032669326,"version":"01MBMT3TWW0211QNF01RMD49PT","deleted":true},{"key":"keys/deleted","id":"01MBMT3TWBB206918BCCE8H35Z","value":"v","leader":"127.0.0.1:16398","timestamp":1799216032651781,"version":"01MBMT3TWBB206918BCCE8H35Z"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT3TX6BPR98K6FPMNTEDM5","value":"","leader":"127.0.0.1:16398","timestamp":1799216032679862,"version":"01MBMT3TX6BPR98K6FPMNTEDM5","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT3TXFBWW7GPG13PDZ82V6","value":"","leader":"127.0.0.1:16398","timestamp":1799216032687886,"version":"01MBMT3TXFBWW7GPG13PDZ82V6","deleted":true},{"key":"keys/moved","id":"01MBMT3TWP063ZEZZPYH1A51SE","value":"v","leader":"127.0.0.1:16398","timestamp":1799216032663052,"version":"01MBMT3TWP063ZEZZPYH1A51SE"}],"keys/new":[{"key":"keys/new","id":"01MBMT3TXFBWW7GPG13PDZ82V6","value":"v","leader":"127.0.0.1:16398","timestamp":1799216032687885,"version":"01MBMT3TXFBWW7GPG13PDZ82V6"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT3TXN0FC8E91VH0JECA9H","value":"v","leader":"127.0.0.1:16398","timestamp":1799216032694666,"version":"01MBMT3TXN0FC8E91VH0JECA9H","ttlMs":3600000}]},"lockToken":"1799216032734639","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216032813422"},"interruptedTime":"2027-01-06T06:13:54.000Z","runs":[{"time":"2027-01-06T06:13:56.000Z","began":"2027-01-06T06:13:56.003Z","ended":"2027-01-06T06:13:56.018Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC"},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC"}]}}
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
INSERT INTO hedgerow_meta VALUES ('last_token', 1799216036042840);
INSERT INTO hedgerow_meta VALUES ('token_bound/an-earlier-boot', 1799216042581653);
INSERT INTO hedgerow_meta VALUES ('wal', 3662629841889127);
INSERT INTO hedgerow_meta VALUES ('wal_base', 0);
INSERT INTO hedgerow_meta VALUES ('wal_confirmed', 3662629841889127);
INSERT INTO locktable VALUES ('hedge/spindle/lockname/hedgerow', 920937821, 'an-earlier-boot', 1799216032581653, '127.0.0.1:16398', 4000);
INSERT INTO locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', 4, NULL, NULL, '{"address":"127.0.0.1:16398","endpoint":"127.0.0.1:16398","incarnation":1799216032324,"missing":[]}', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/lease/hedgerow', NULL, NULL, NULL, '4000', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/log-format', NULL, NULL, NULL, '2', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/shards/hedgerow', NULL, NULL, NULL, '13 rendezvous', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/0', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/1', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/10', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/11', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/12', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/2', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/3', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/4', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/5', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/6', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/7', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/8', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/9', NULL, NULL, 1799216032813422, 'hedge/spindle/session/hedgerow/01MBMT3TSX816SH9WKZ1WVACC0', NULL);
INSERT INTO locktable VALUES ('hedgerow/ephemeral/127.0.0.1:16398/01MBMT3Y613MRRBSTYV06Y5VQR', 921716674, 'an-earlier-boot', 1799216036042840, '127.0.0.1:16398', 4000);
INSERT INTO locktable VALUES ('jobs', 921095911, 'an-earlier-boot', 1799216032734639, '127.0.0.1:16398', 4000);
INSERT INTO locktable VALUES ('schedule/done', 0, 'an-earlier-boot', 1799216036003089, '127.0.0.1:16398', 9000);
INSERT INTO locktable VALUES ('schedule/interrupted', 919676476, 'an-earlier-boot', 1799216034002645, '127.0.0.1:16398', 9000);
INSERT INTO logtable VALUES (1799216032615441, 'keys/history', '1', 'first', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032631740, 'keys/history', '2', 'two
lines of "€"', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032641411, 'keys/register', '-', 'newer', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032642789, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '01MBMT3TW285TX78QTY7QXAG26', '', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032651781, 'keys/deleted', '01MBMT3TWBB206918BCCE8H35Z', 'v', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032655119, 'keys/purged', '01MBMT3TWEC2RENPG3S0BS1EQX', 'v', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032663052, 'keys/moved', '01MBMT3TWP063ZEZZPYH1A51SE', 'v', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032669326, 'keys/deleted', '01MBMT3TWW0211QNF01RMD49PT', '', '127.0.0.1:16398 deleted');
INSERT INTO logtable VALUES (1799216032679862, 'keys/purged', '01MBMT3TX6BPR98K6FPMNTEDM5', '', '127.0.0.1:16398 purged');
INSERT INTO logtable VALUES (1799216032679863, '__hedgerow/due/purge/keys/purged', '01MBMT3TX7CWFBXZVXZD1G3AFS', '{"key":"keys/purged","id":"01MBMT3TX6BPR98K6FPMNTEDM5"}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032687885, 'keys/new', '01MBMT3TXFBWW7GPG13PDZ82V6', 'v', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032687886, 'keys/moved', '01MBMT3TXFBWW7GPG13PDZ82V6', '', '127.0.0.1:16398 deleted');
INSERT INTO logtable VALUES (1799216032694666, 'keys/lasting', '01MBMT3TXN0FC8E91VH0JECA9H', 'v', '127.0.0.1:16398 ttl=3600000');
INSERT INTO logtable VALUES (1799216032694667, '__hedgerow/due/ttl/keys/lasting', '-', '{"key":"keys/lasting","id":"01MBMT3TXN0FC8E91VH0JECA9H","ttlMs":3600000}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032723472, '__hedge/semaphore/exports', 'limit=1', 'delete-on-empty', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216032723473, '__caller=127.0.0.1:16398', '__hedge/semaphore/exports', '{"owner":"127.0.0.1:16398","holder":"127.0.0.1:16398","incarnation":1799216032324,"grant":"01MBMT3TY81PPHKP4K68D60DAF","cluster":"hedgerow"}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216034014260, '__schedule/state/interrupted', '-', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216032836,"declaredBy":"127.0.0.1:16398","progress":{"time":1799216034000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216034000,"attempt":1,"node":"writer","began":1799216034009,"token":"1799216034002645"}],"retries":0}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216034019085, 'schedule/interrupted', '-', '{"time":1799216034000,"attempt":1,"done":false}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216036023338, '__schedule/state/done', '-', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216034031,"declaredBy":"127.0.0.1:16398","progress":{"time":1799216036000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216036000,"attempt":1,"node":"writer","began":1799216036003,"token":"1799216036003089","ended":1799216036018,"outcome":"ok"}],"lastSuccess":1799216036018}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216036050354, 'schedule/done', '-', '{"time":1799216036000,"attempt":1,"done":true}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216036050355, 'ending/ephemeral', '01MBMT3Y613MRQTDZDQTFT0ZEF', 'v', '127.0.0.1:16398 ephemeral');
INSERT INTO logtable VALUES (1799216036050356, '__hedgerow/due/ephemeral/ending/ephemeral', '-', '{"key":"ending/ephemeral","id":"01MBMT3Y613MRQTDZDQTFT0ZEF","fence":{"name":"hedgerow/ephemeral/127.0.0.1:16398/01MBMT3Y613MRRBSTYV06Y5VQR","token":1799216036042840}}', '127.0.0.1:16398');
INSERT INTO logtable VALUES (1799216036061783, 'ending/ttl', '01MBMT3Y6W5THZWKW0Y9AHZAPQ', 'v', '127.0.0.1:16398 ttl=3000');
INSERT INTO logtable VALUES (1799216036061784, '__hedgerow/due/ttl/ending/ttl', '-', '{"key":"ending/ttl","id":"01MBMT3Y6W5THZWKW0Y9AHZAPQ","ttlMs":3000}', '127.0.0.1:16398');
