# shellcheck shell=bash
# Runs programs for `quoratectl cluster`, as root. It needs no package of ours, and no free disk space.
#
# A request is a list of calls of the functions below, with quoted arguments, and ends with a NUL. It runs only once it
# has arrived completely, and then runs to its end even if the workstation is gone. The response has three fields for
# each program: standard error, standard output and exit code. Each field ends with the marker, the response with a NUL.

# serve MARKER IDLE_SECONDS: exits, and so releases the lock, when the workstation has been silent for that long.
serve() {
    marker=$1 idle_s=$2
    export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
    umask 022
    cd / || exit
    printf '%s\0' "$marker"
    while IFS= read -r -d '' -t "$idle_s" request; do
        response=
        eval "$request"
        printf '%s\0' "$response"
    done
}

# report COMMAND...: adds the command's three fields to the response, and fails if the command has failed.
report() {
    local fields
    fields=$(
        exec 2>&1 9>&-
        output=$(
            "$@"
            printf '%s%d' "$marker" "$?"
        )
        printf '%s%s' "$marker" "$output"
    )
    response+=$fields$marker
    [[ $fields == *"$marker"0 ]]
}

# run INPUT NAME=VALUE... -- PROGRAM ARGUMENT...: the input and the variables appear in no process list.
run() {
    printf %s "$1" | {
        shift
        while [ "$1" != -- ]; do
            export "${1?}"
            shift
        done
        exec "$@"
    }
}

# receive BYTES PROGRAM ARGUMENT...: the program reads the bytes that follow the request. They are consumed even if it
# fails, and a stalled transfer terminates the relay, so that they are never taken for a request.
receive() {
    { timeout "$idle_s" head -c "$1" || kill "$$"; } | {
        "${@:2}"
        code=$?
        cat >/dev/null
        exit "$code"
    }
}

# encode PROGRAM ARGUMENT...: for binary output.
encode() {
    set -o pipefail
    "$@" </dev/null | base64 -w 0
}

# lock FILE: tries to lock the file until the relay exits.
lock() {
    exec 9>>"$1"
    report flock --nonblock 0 <&9
}
