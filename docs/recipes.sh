# Shell functions that use the HTTP API with curl, to update a value, and to list or
# delete many keys. docs/keys.md shows how to use them.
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
