# Shell functions that use the HTTP API with curl: lock, leader election, counter,
# watcher, service registration. docs/locks.md shows how to use them.
#
#   . ./recipes.sh
#   nodes='http://10.0.0.1:12380 http://10.0.0.2:12380'
#
# The functions also work under `set -euo pipefail`. That is why a command that may fail
# is followed by `|| :`.

nodes='http://127.0.0.1:12380 http://127.0.0.1:22380 http://127.0.0.1:32380'
newline='
'

# curl_key NODE KEY [OPTION...]: run curl for exactly this key, even if it contains
# [, { or #.
curl_key()
(
    url=$1$2 key=$2
    shift 2
    exec curl -s -g --request-target "$key" "$@" "$url"
)

# ask_node NODE KEY [OPTION...]: send one request, with these options of curl. Sets
# status (empty if there is no answer), revision (of the key or the list) and body.
ask_node()
{
    answer=$(curl_key "$@" -i -m "${seconds:-10}" -H 'Expect:') || case $? in
        18 | 28 | 56) answer='' ;; # half an answer is no answer
    esac
    answer=$(printf %s "$answer" | tr -d '\r')
    status=${answer#* } revision='' body=''
    status=${status%% *}
    case $answer in
    *"$newline$newline"*) body=${answer#*"$newline$newline"} ;;
    esac
    case ${answer%%"$newline$newline"*} in
    *[Ee][Tt]ag:*) revision=${answer#*[Ee][Tt]ag: \"} ;;
    *[Xx]-[Rr]evision:*) revision=${answer#*[Xx]-[Rr]evision: } ;;
    esac
    revision=${revision%%[!0-9]*}
}

# ask KEY [OPTION...]: send a request to one node after the other, until a node knows
# the outcome. Sets the variables of ask_node. `lost` is not empty if an earlier
# attempt may have been carried out, too. Fails if no node knows the outcome.
ask()
{
    lost=
    for node in $nodes $nodes $nodes; do
        ask_node "$node" "$@"
        case $status in
        503) sleep 1 ;;                  # the request was not carried out
        '' | 500 | 504) lost=yes ;;      # it may have been carried out
        *) return 0 ;;
        esac
    done
    return 1
}

# Print a random word that no other process has.
new_word()
{
    od -An -N8 -tx8 /dev/urandom | tr -d ' '
}

# --- jobs ---

# A job is a command with all the processes that it starts. We cannot give it a process
# group, because dash and ash create none without a terminal. So we follow the parents
# that ps shows. A process can outlive its parent, so on Linux we also look for a random
# tag, which all processes of the job inherit.

# Choose the tag for the next job. job_pids will hold those of its processes that we know.
new_job()
{
    job_pids='' job_tag=job_$(new_word | cut -c 1-11) # the name of a process has 15 bytes
}

# as_job COMMAND...: tag this subshell, and run COMMAND in it. Programs inherit the tag
# in their environment. Further subshells inherit it as the name of their process.
as_job()
{
    export "$job_tag=1"
    printf %s "$job_tag" 2>/dev/null >/proc/self/comm || :
    "$@"
}

# start_job COMMAND...: run COMMAND in the background. It ignores Ctrl-C, so that all
# parents are still there when end_job looks for their children.
start_job()
{
    new_job
    (trap '' INT; as_job "$@") &
    job_pids=$!
}

# job_processes PIDS: print the processes that have the tag or are among PIDS, and all
# their descendants. Zombies have already ended, so we leave them out. Parents come first,
# because a script could end without cleaning up if its child got a signal before it.
job_processes()
{
    {
        grep -l -e "$job_tag=" -e "($job_tag) [^Z]" /proc/[0-9]*/environ /proc/[0-9]*/stat |
            cut -d / -f 3 || :
        ps -A -o pid= -o ppid= -o stat= || :
    } 2>/dev/null | pids=$1 awk '
        BEGIN { split(ENVIRON["pids"], pids); for (i in pids) known[pids[i]] = 1 }
        NF == 1 { known[$1] = found[$1] = 1 }
        NF >= 3 && $3 !~ /^Z/ { parent[$1] = $2 }
        END {
            for (pid in parent)
                for (p = pid; (p in parent) && p + 0 > 1; p = parent[p])
                    if (p in known) found[pid] = 1
            for (pid in found) {
                depth = 0
                for (p = pid; (p in parent) && p + 0 > 1; p = parent[p]) depth++
                print depth, pid
            }
        }' | sort -k 1,1n -k 2,2n | cut -d ' ' -f 2
}

# Send SIGTERM to the whole job, and SIGKILL to what is left after 5 s. Return when all
# of it has ended.
end_job()
{
    waited=0
    while job_pids=$(job_processes "$job_pids") && [ -n "$job_pids" ]; do
        [ $waited != 0 ] || kill $job_pids 2>/dev/null || :
        [ $waited -lt 5 ] || kill -KILL $job_pids 2>/dev/null || :
        sleep 1 || :
        waited=$((waited + 1))
    done
    wait
}

# From now on, a signal ends the job, and then this subshell.
end_job_on_signal()
{
    new_job
    trap 'trap "" HUP INT TERM; end_job; exit 1' HUP INT TERM
}

# run_as_job COMMAND...: run COMMAND as a job, until a signal ends it.
run_as_job()
{
    end_job_on_signal
    start_job "$@"
    wait "$job_pids"
}

# until_killed COMMAND...: run COMMAND until Ctrl-C or `kill` ends it. Then end the
# script, too, but not an interactive shell.
until_killed()
{
    child='' killed=''
    trap 'killed=yes; kill $child 2>/dev/null || :' INT TERM
    "$@" &
    child=$!
    [ -n "$killed" ] || wait $child || :
    trap - INT TERM
    # Repeat the signal, because bash 5.2 can lose one that arrives during $(...).
    while kill $child 2>/dev/null; do
        sleep 1
    done
    case $- in
    *i*) return 1 ;;
    esac
    exit 1
}

# --- update ---

# update KEY COMMAND...: COMMAND reads the value and prints the new one. The stored
# value gets a random last line, the mark, which identifies the write.
update()
{
    key=$1
    shift
    while ask "$key" && [ "$status" = 200 ]; do
        since=$revision
        # COMMAND need not read the value, so a broken pipe is no error.
        new=$({ printf '%s\n' "$body" | without_mark || :; } | "$@") || return 1
        mark=$(new_mark "$new")
        ask "$key" -X PUT -H "If-Match: \"$since\"" --data-raw "$new$newline$mark" || break
        case $status in
        204) return 0 ;;
        412)
            if [ -n "$lost" ]; then # the earlier attempt may have succeeded
                was_written "$key" "$since" "$mark" && return 0
                [ $? = 1 ] || break
            fi
            ;;
        *) break ;;
        esac
    done
    echo "update $key: ${status:-no answer} $body" >&2
    return 1
}

# new_mark VALUE: print a random line that does not change the meaning of VALUE. This is
# a comment, or else 64 spaces and tabs, because JSON has no comments.
new_mark()
{
    if looks_like_json "$1"; then
        od -An -N32 -tx8 /dev/urandom | tr -d ' \n' | tr 0-9a-f '        \t\t\t\t\t\t\t\t'
    else
        echo "# $(new_word)"
    fi
}

looks_like_json()
{
    case $(printf %s "$1" | tr -d ' \t\r\n') in
    '{'*'}' | '['*']' | '"'*'"' | true | false | null) return 0 ;;
    '' | *[!0-9.eE+-]*) return 1 ;;
    *) return 0 ;; # a number
    esac
}

without_mark()
{
    sed -e '$ { /^# [0-9a-f]\{16\}$/d; }' -e '$ { /^[[:blank:]]\{64\}$/d; }'
}

# was_written KEY REVISION MARK: return 0 if MARK was written after REVISION, 1 if not,
# and 2 if that is unknown. curl stops after 2 s, because a watch does not end.
was_written()
{
    escaped=$(printf '%s\n' "$3" | tr '\t' T | sed 's/T/\\t/g') # as in the JSON of a watch
    for node in $nodes $nodes $nodes; do
        changes=$(curl_key "$node" "$1" -m 2 -H 'Accept: text/event-stream' -H "Last-Event-ID: $2") || :
        case $changes in
        *"$escaped"*) return 0 ;;
        *'event: reset'*) break ;;
        *'event: synced'*) return 1 ;;
        esac
    done
    return 2
}

# --- lock ---

# with_lock KEY SECONDS COMMAND...: run COMMAND while no other process has the lock.
# COMMAND must end 10 s before SECONDS are over, because the time begins with the
# write of the lock, whose answer can take 10 s.
with_lock()
(
    lock=$1 ttl=$2 me=$(new_word) condition='If-None-Match: *'
    shift 2
    until ask "$lock" -X PUT -H "$condition" -H "X-TTL: ${ttl}s" -d "$me" &&
        [ "$status" = 204 ]; do
        condition='If-None-Match: *'
        if ask "$lock" && [ "$body" = "$me" ]; then
            # An earlier attempt got the lock, but its answer was lost: renew the lock.
            condition="If-Match: \"$revision\""
        else
            sleep 1
        fi
    done
    fence=$revision
    export fence
    end_job_on_signal
    trap leave_lock EXIT # this also runs if `set -e` ends us because COMMAND has failed
    (as_job "$@")
    exit $?
)

# If COMMAND has left processes behind, they may still need the lock, so we let it expire.
# We do not end them, because it may have been the purpose of COMMAND to start a service.
leave_lock()
{
    if [ -n "$(job_processes '')" ]; then
        echo "with_lock $lock: the command has left processes, so the lock stays until it expires" >&2
        return 0
    fi
    ask "$lock" -X DELETE -H "If-Match: \"$fence\"" || :
}

# --- leader election ---

# while_leader KEY COMMAND...: run COMMAND while this process is the leader, and start
# it again if it ends by itself. End the whole job before that, and before another process
# can be the leader. Does not return.
while_leader()
{
    until_killed lead "$@"
}

# The key lasts for 30 s. We give up if we could not renew it for 15 s. Noticing that can
# take another 6 s, and ending the job 5 s.
lead()
{
    seat=$1 me=$(new_word) seconds=2 held=''
    shift
    end_job_on_signal
    while :; do
        if [ -n "$job_pids" ] && kill -0 $! 2>/dev/null; then
            job_pids="$! $(job_processes "$job_pids")" # remember children, in case their parent ends
        elif [ -n "$job_pids" ]; then
            end_job
        fi
        now=$(date +%s)
        if keep_seat; then
            confirmed=$now
            [ -n "$job_pids" ] || start_job with_fence "$@"
        elif [ -n "$job_pids" ] && { [ -z "$held" ] || [ $(($(date +%s) - confirmed)) -ge 15 ]; }; then
            end_job
        fi
        sleep 2
    done
}

with_fence()
{
    fence=$held seconds=10
    export fence
    "$@"
}

# Try once, at the next node, to become the leader for 30 s, or to remain the leader.
keep_seat()
{
    node=${nodes%% *}
    nodes="${nodes#* } $node"
    condition='If-None-Match: *'
    [ -z "$held" ] || condition="If-Match: \"$held\""
    ask_node "$node" "$seat" -X PUT -H "$condition" -H 'X-TTL: 30s' -d "$me"
    case $status in
    204) held=$revision ;;
    412)
        ask_node "$node" "$seat"
        case "$status $body" in
        "200 $me") held=$revision ;; # an earlier attempt succeeded: renew the key
        200* | 404*) held= ;;
        esac
        return 1
        ;;
    *) return 1 ;;
    esac
}

# --- configuration watcher ---

# on_change KEY COMMAND...: run COMMAND at once, and after each change of a key
# that begins with KEY. Does not return.
on_change()
{
    until_killed run_as_job watch_key "$@"
}

watch_key()
{
    watched=$1
    shift
    while :; do
        for node in $nodes; do
            # The node sends an event at least every 15 s. After 40 s without any, use
            # the next node. Under `set -e`, a failure of COMMAND leads there, too. We
            # put `|| :` after a wait, because after the pipe it would turn `set -e` off
            # inside COMMAND.
            curl_key "$node" "$watched" -N -Y 1 -y 40 -H 'Accept: text/event-stream' |
                run_on_events "$@" &
            wait $! || :
            sleep 1
        done
    done
}

# run_on_events COMMAND...: run COMMAND after each revision. Its last event has an id.
# An event without a name contains no change.
run_on_events()
{
    event='' id=''
    while read -r name value; do
        case $name in
        event:) event=$value ;;
        id:) id=$value ;;
        '')
            [ -z "$event" ] || [ -z "$id" ] || "$@" </dev/null
            event='' id=''
            ;;
        esac
    done
}

# --- service registration ---

# register KEY ADDRESS: write the key, and renew it every 5 s. Does not return.
register()
{
    until_killed run_as_job keep_registered "$@"
}

keep_registered()
{
    while :; do
        ask "$1" -X PUT -H 'X-TTL: 15s' --data-raw "$2" || :
        sleep 5
    done
}

# services PREFIX: print the addresses, one per line.
services()
{
    if ! ask "$1" -H 'Accept: application/x-ndjson' || [ "$status" != 200 ]; then
        echo "services $1: ${status:-no answer} $body" >&2
        return 1
    fi
    printf '%s\n' "$body" |
        sed -n '/.*,"value":"\(.*\)","revision":.*/ { s//\1/; s/\\\(["\\]\)/\1/g; p; }'
}

# --- paged list ---

# list_pages PREFIX N: print all keys and values as of one revision, as one JSON object
# per line. Each request reads N keys.
list_pages()
{
    after='' at=''
    while ask "$1" -H 'Accept: application/x-ndjson' -H "X-Limit: $2" \
        -H "X-After: $after" -H "X-Revision: $at" && [ "$status" = 200 ]; do
        [ -n "$body" ] || return 0
        printf '%s\n' "$body"
        at=$revision
        after=$(printf '%s\n' "$body" | sed -n '$ s/,"value.*/}/p') # the key of the last pair
    done
    echo "list $1: ${status:-no answer} $body" >&2
    return 1
}

# --- deletion in parts ---

# delete_below DIR: delete all keys that begin with DIR/, 1000 at a time.
delete_below()
{
    [ -n "${1-}" ] || { echo "delete_below: no directory" >&2; return 1; }
    first=$(printf %s "${1%/}/" | base64 | tr -d '\n')
    end=$(printf %s "${1%/}0" | base64 | tr -d '\n') # 0 is the character after /
    while ask /v3/kv/range -d "{\"key\":\"$first\",\"range_end\":\"$end\",\"limit\":1000,\"keys_only\":true}" &&
        [ "$status" = 200 ]; do
        last=${body##*'"key":"'}
        [ "$last" != "$body" ] || return 0
        next=$({ printf %s "${last%%'"'*}" | base64 -d; printf '\0'; } | base64 | tr -d '\n')
        ask /v3/kv/deleterange -d "{\"key\":\"$first\",\"range_end\":\"$next\"}" &&
            [ "$status" = 200 ] || break
    done
    echo "delete $1: ${status:-no answer} $body" >&2
    return 1
}
