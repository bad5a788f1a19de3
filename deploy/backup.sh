#!/bin/sh
# Backs up a running server, and keeps the newest COUNT backups. `tabring` must be on the PATH.
set -eu
usage="Usage: backup.sh DATA_FOLDER BACKUP_FOLDER [COUNT, 1 or more; default: 14]"
data=${1:?$usage} backups=${2:?$usage} count=${3:-14}
case $count in 0* | *[!0-9]*) echo "$usage" >&2 && exit 2 ;; esac
umask 077

# A backup gets its final name only when its files are complete and verified.
draft=$backups/incomplete
rm -rf "$draft"
tabring snapshot "$draft/data" --data "$data" --quiet
# An export needs the cluster to answer. If it fails, the snapshot is still worth keeping.
status=0
tabring export "$draft/archive.tabring" --data "$data" --quiet || status=$?
# An archive that lacks a part of a key gets another name, so that the last whole archive is kept too.
lack='no archive'
if [ "$status" -ne 0 ] && [ -e "$draft/archive.tabring" ]; then
  mv "$draft/archive.tabring" "$draft/incomplete.tabring"
  lack='only an incomplete archive'
fi
name=$backups/$(date -u +%Y-%m-%dT%H%M%SZ)
if [ -e "$name" ]; then echo "$name exists already." >&2 && exit 1; fi
mv "$draft" "$name"

# Backups are deleted by count and only after a new snapshot, so that failures never leave you without one.
# Names that sort after the new one come from a wrong clock, so their age is unknown and they are left alone.
later='' last_archive=''
set --
for backup in "$backups"/????-??-??T??????Z; do
  if [ "${1:-}" = "$name" ]; then later=$backup && continue; fi
  set -- "$backup" "$@"
  if [ -e "$backup/archive.tabring" ]; then last_archive=$backup; fi
done
for backup; do
  count=$((count - 1))
  if [ "$count" -lt 0 ] && [ "$backup" != "$last_archive" ]; then rm -r "$backup"; fi
done

if [ "$status" -ne 0 ]; then echo "$name has the snapshot, but $lack." >&2; fi
if [ -n "$later" ]; then
  echo "$name was saved, but $later has a later date, so this computer's clock is or was wrong." >&2
  echo "Correct the clock, or move the backups with later dates away. They are never deleted." >&2
  exit 1
fi
if [ "$status" -ne 0 ]; then exit "$status"; fi

# For the textfile collector of Prometheus's node exporter.
echo "tabring_backup_last_success_timestamp_seconds $(date +%s)" >"$backups/backup.new"
chmod 644 "$backups/backup.new"
mv "$backups/backup.new" "$backups/backup.prom"
