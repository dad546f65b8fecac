#!/bin/sh
# Stores the number in the query if there is one, and answers with all numbers that were stored.
insert=${QUERY_STRING:+"INSERT INTO notes VALUES ($QUERY_STRING);"}
if notes=$(psql "$DATABASE_URL" -qAtc "CREATE TABLE IF NOT EXISTS notes (note int); $insert TABLE notes"); then
  printf 'Content-Type: text/plain\r\n\r\n%s' "$notes"
else
  printf 'Status: 503 No database\r\n\r\n'
fi
