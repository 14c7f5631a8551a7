#!/bin/bash
# Runs dstnode with the container's command, unless the command names its own program, as those
# written for MinIO's images may. Bash, because dash drops variables with unusual names.
case ${1##*/} in
minio) shift ;;
sh | bash) exec "$@" ;;
esac
# With these variables, MinIO's image drops root's rights.
if [ "$EUID" = 0 ] && [ -n "${MINIO_USERNAME-}" ] && [ -n "${MINIO_GROUPNAME-}" ]; then
    ids=(--reuid "${MINIO_UID:-1000}" --regid "${MINIO_GID:-1000}" --clear-groups)
    unset MINIO_USERNAME MINIO_GROUPNAME MINIO_UID MINIO_GID
    exec setpriv "${ids[@]}" /usr/bin/dstnode "$@"
fi
exec /usr/bin/dstnode "$@"
