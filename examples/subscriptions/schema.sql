-- The service's own table, for reports and joins. Each subscription keeps its row up to date.
CREATE TABLE subscriptions (key text PRIMARY KEY, status text NOT NULL, revision bigint NOT NULL);
