-- The service's own table. An activity writes each message, with its own id as the key.
CREATE TABLE messages (id uuid PRIMARY KEY, chat text NOT NULL, position integer NOT NULL, role text NOT NULL, text text NOT NULL);
CREATE INDEX ON messages (chat, position);
