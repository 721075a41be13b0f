-- {"commit":"91c23cb3","writtenAt":1799216064302,"observed":{"histories":{"keys/history":[{"key":"keys/history","id":"2","value":"two\nlines of \"€\"","leader":"127.0.0.1:16098","timestamp":1799216060149545,"version":"2"},{"key":"keys/history","id":"1","value":"first","leader":"127.0.0.1:16098","timestamp":1799216060129174,"version":"1"}],"keys/register":[{"key":"keys/register","id":"-","value":"newer","leader":"127.0.0.1:16098","timestamp":1799216060160718,"version":"-@1799216060160718"}],"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk":[{"key":"grüße/🦔 \"'\\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk","id":"01MBMT4NR29XZ9MB2NR5WY3G2V","value":"","leader":"127.0.0.1:16098","timestamp":1799216060166232,"version":"01MBMT4NR29XZ9MB2NR5WY3G2V"}],"keys/deleted":[{"key":"keys/deleted","id":"01MBMT4NRND76ERD72R3ESST3D","value":"","leader":"127.0.0.1:16098","timestamp":1799216060181995,"version":"01MBMT4NRND76ERD72R3ESST3D","deleted":true},{"key":"keys/deleted","id":"01MBMT4NRA8CDPY7WCX3WA92BA","value":"v","leader":"127.0.0.1:16098","timestamp":1799216060171591,"version":"01MBMT4NRA8CDPY7WCX3WA92BA"}],"keys/purged":[{"key":"keys/purged","id":"01MBMT4NRTD63YHG0BTVQWVHJC","value":"","leader":"127.0.0.1:16098","timestamp":1799216060187691,"version":"01MBMT4NRTD63YHG0BTVQWVHJC","deleted":true}],"keys/moved":[{"key":"keys/moved","id":"01MBMT4NRZ41MPZGYEPAJGS505","value":"","leader":"127.0.0.1:16098","timestamp":1799216060193395,"version":"01MBMT4NRZ41MPZGYEPAJGS505","deleted":true},{"key":"keys/moved","id":"01MBMT4NRGEA7C1TVBGGRSMK9Z","value":"v","leader":"127.0.0.1:16098","timestamp":1799216060176416,"version":"01MBMT4NRGEA7C1TVBGGRSMK9Z"}],"keys/new":[{"key":"keys/new","id":"01MBMT4NRZ41MPZGYEPAJGS505","value":"v","leader":"127.0.0.1:16098","timestamp":1799216060193394,"version":"01MBMT4NRZ41MPZGYEPAJGS505"}],"keys/lasting":[{"key":"keys/lasting","id":"01MBMT4NS48JYDYVZD6GQ2ZJEX","value":"v","leader":"127.0.0.1:16098","timestamp":1799216060200418,"version":"01MBMT4NS48JYDYVZD6GQ2ZJEX","ttlMs":3600000}]},"lockToken":"1799216060247342","shard":{"name":"hedge/spindle/shard/hedgerow/10","token":"1799216060315913"},"interruptedTime":"2027-01-06T06:14:22.000Z","runs":[{"time":"2027-01-06T06:14:24.000Z","began":"2027-01-06T06:14:24.002Z","ended":"2027-01-06T06:14:24.024Z","attempt":1,"node":"writer","outcome":"ok","error":null,"manual":false}],"schedules":[{"name":"done","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"interrupted","cron":"0 0 1 1 *","timeZone":"UTC","pausedAt":null},{"name":"paused","cron":"30 6 * * *","timeZone":"Europe/Berlin","pausedAt":"2027-01-06T06:14:24.182Z"}]}}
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
INSERT INTO hedgerow_meta VALUES ('last_token', 1799216064203741);
INSERT INTO hedgerow_meta VALUES ('token_bound/an-earlier-boot', 1799216070076649);
INSERT INTO hedgerow_meta VALUES ('wal', 3533211167890024);
INSERT INTO hedgerow_meta VALUES ('wal_base', 0);
INSERT INTO hedgerow_meta VALUES ('wal_confirmed', 3533211167890024);
INSERT INTO locktable VALUES ('hedge/spindle/lockname/hedgerow', 949781662, 'an-earlier-boot', 1799216060076649, '127.0.0.1:16098', 4000);
INSERT INTO locktable VALUES ('hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', 5, NULL, NULL, '{"address":"127.0.0.1:16098","endpoint":"127.0.0.1:16098","incarnation":1799216059737,"missing":[]}', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/lease/hedgerow', NULL, NULL, NULL, '4000', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/log-format', NULL, NULL, NULL, '2', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/setting/shards/hedgerow', NULL, NULL, NULL, '13 rendezvous', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/0', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/1', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/10', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/11', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/12', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/2', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/3', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/4', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/5', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/6', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/7', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/8', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedge/spindle/shard/hedgerow/9', NULL, NULL, 1799216060315913, 'hedge/spindle/session/hedgerow/01MBMT4NMF5KTD17C6NYF50NBK', NULL);
INSERT INTO locktable VALUES ('hedgerow/ephemeral/127.0.0.1:16098/01MBMT4SPA2Q67T7K5FV1X9T37', 949877575, 'an-earlier-boot', 1799216064203741, '127.0.0.1:16098', 4000);
INSERT INTO locktable VALUES ('jobs', 948608304, 'an-earlier-boot', 1799216060247342, '127.0.0.1:16098', 4000);
INSERT INTO locktable VALUES ('schedule/done', 0, 'an-earlier-boot', 1799216064001719, '127.0.0.1:16098', 9000);
INSERT INTO locktable VALUES ('schedule/interrupted', 947676453, 'an-earlier-boot', 1799216062002614, '127.0.0.1:16098', 9000);
INSERT INTO locktable VALUES ('schedule/paused', 0, 'an-earlier-boot', 1799216064174040, '127.0.0.1:16098', 9000);
INSERT INTO logtable VALUES (1799216060129174, 'keys/history', '1', 'first', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060149545, 'keys/history', '2', 'two
lines of "€"', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060160718, 'keys/register', '-', 'newer', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060166232, 'grüße/🦔 "''\ kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '01MBMT4NR29XZ9MB2NR5WY3G2V', '', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060171591, 'keys/deleted', '01MBMT4NRA8CDPY7WCX3WA92BA', 'v', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060174502, 'keys/purged', '01MBMT4NRCBC32PYY3TN0WSPG4', 'v', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060176416, 'keys/moved', '01MBMT4NRGEA7C1TVBGGRSMK9Z', 'v', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060181995, 'keys/deleted', '01MBMT4NRND76ERD72R3ESST3D', '', '127.0.0.1:16098 deleted');
INSERT INTO logtable VALUES (1799216060187691, 'keys/purged', '01MBMT4NRTD63YHG0BTVQWVHJC', '', '127.0.0.1:16098 purged');
INSERT INTO logtable VALUES (1799216060187692, '__hedgerow/due/purge/keys/purged', '01MBMT4NRV2H89RF6RGM1DR5WX', '{"key":"keys/purged","id":"01MBMT4NRTD63YHG0BTVQWVHJC"}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060193394, 'keys/new', '01MBMT4NRZ41MPZGYEPAJGS505', 'v', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060193395, 'keys/moved', '01MBMT4NRZ41MPZGYEPAJGS505', '', '127.0.0.1:16098 deleted');
INSERT INTO logtable VALUES (1799216060200418, 'keys/lasting', '01MBMT4NS48JYDYVZD6GQ2ZJEX', 'v', '127.0.0.1:16098 ttl=3600000');
INSERT INTO logtable VALUES (1799216060200419, '__hedgerow/due/ttl/keys/lasting', '-', '{"key":"keys/lasting","id":"01MBMT4NS48JYDYVZD6GQ2ZJEX","ttlMs":3600000}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060227509, '__hedge/semaphore/exports', 'limit=1', 'delete-on-empty', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216060227510, '__caller=127.0.0.1:16098', '__hedge/semaphore/exports', '{"owner":"127.0.0.1:16098","holder":"127.0.0.1:16098","incarnation":1799216059737,"grant":"01MBMT4NSF6D1HQ3WS3FBF1H5A","cluster":"hedgerow"}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216062016563, '__schedule/state/interrupted', '-', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216060337,"declaredBy":"127.0.0.1:16098","progress":{"time":1799216062000,"attempt":1,"done":false},"crashes":0,"failures":0,"runs":[{"time":1799216062000,"attempt":1,"node":"writer","began":1799216062010,"token":"1799216062002614"}],"retries":0}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216062034232, 'schedule/interrupted', '-', '{"time":1799216062000,"attempt":1,"done":false}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064043530, '__schedule/state/done', '-', '{"cron":"0 0 1 1 *","timeZone":"UTC","since":1799216062043,"declaredBy":"127.0.0.1:16098","progress":{"time":1799216064000,"attempt":1,"done":true},"crashes":0,"failures":0,"runs":[{"time":1799216064000,"attempt":1,"node":"writer","began":1799216064002,"token":"1799216064001719","ended":1799216064024,"outcome":"ok"}],"lastSuccess":1799216064024}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064098832, 'schedule/done', '-', '{"time":1799216064000,"attempt":1,"done":true}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064135002, 'schedule/paused', '-', '{"time":1799216064058,"attempt":0,"done":true}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064182865, '__schedule/state/paused', '-', '{"cron":"30 6 * * *","timeZone":"Europe/Berlin","since":1799216064058,"declaredBy":"127.0.0.1:16098","progress":{"time":1799216064058,"attempt":0,"done":true},"crashes":0,"failures":0,"runs":[],"pause":{"from":1799216064182},"retryAt":253402300799000}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064204355, 'ending/ephemeral', '01MBMT4SP1861A8B6ZS4WTB5E9', 'v', '127.0.0.1:16098 ephemeral');
INSERT INTO logtable VALUES (1799216064204356, '__hedgerow/due/ephemeral/ending/ephemeral', '-', '{"key":"ending/ephemeral","id":"01MBMT4SP1861A8B6ZS4WTB5E9","fence":{"name":"hedgerow/ephemeral/127.0.0.1:16098/01MBMT4SPA2Q67T7K5FV1X9T37","token":1799216064203741}}', '127.0.0.1:16098');
INSERT INTO logtable VALUES (1799216064219495, 'ending/ttl', '01MBMT4SPT9N2498NJ3BCV7M1G', 'v', '127.0.0.1:16098 ttl=3000');
INSERT INTO logtable VALUES (1799216064219496, '__hedgerow/due/ttl/ending/ttl', '-', '{"key":"ending/ttl","id":"01MBMT4SPT9N2498NJ3BCV7M1G","ttlMs":3000}', '127.0.0.1:16098');
