# Shell functions that use the HTTP API with curl, to update a value, and to list or
# delete many keys. docs/keys.md shows how to use them.
#
#   . ./recipes.sh
#   RAFTEXAMPLE_LOGIN=/etc/shop/shop.pem
#
# They read the same variables as the commands of raftexample, except RAFTEXAMPLE_SECRET.
# If you set `nodes` to URLs with spaces between them, they use those URLs.
#
# The functions also work under `set -euo pipefail`. That is why a command that may fail
# is followed by `|| :`.

newline='
'

# --- nodes and credentials ---

# is_local URL: succeed if the URL names this machine.
is_local()
{
    printf '%s\n' "${1#http://}" | grep -Eqx '(localhost|127(\.[0-9]+){3}|\[::1\])(:[0-9]+)?'
}

# is_private URL: succeed if no other machine can read what we send to this URL.
is_private()
{
    [ "${1#https://}" != "$1" ] || is_local "$1"
}

# Print the URLs of the nodes. An address without a scheme gets https://, unless it is on
# this machine and we have no file for TLS.
find_nodes()
(
    if [ -n "${nodes-}" ]; then
        printf '%s\n' "$nodes"
    elif [ -z "${RAFTEXAMPLE_URL+set}" ] && [ -n "${RAFTEXAMPLE_LOGIN-}" ]; then
        sed -n 's/^url: *//p' <"$RAFTEXAMPLE_LOGIN" | tr -d '\r'
    else
        tls=${RAFTEXAMPLE_LOGIN-}${RAFTEXAMPLE_CACERT-}${RAFTEXAMPLE_CLIENT_CERT-}
        for url in $(printf %s "${RAFTEXAMPLE_URL-}" | tr , ' '); do
            url=${url%/}
            if [ "${url#*://}" != "$url" ]; then
                echo "$url"
            elif [ -z "$tls" ] && is_local "$url"; then
                echo "http://$url"
            else
                echo "https://$url"
            fi
        done
    fi
)

# can_ask KEY: check the key and the variables, and say what is wrong with them.
can_ask()
(
    set +x
    if [ "${1#/}" = "$1" ]; then # curl would take it for a part of the node's address
        echo "$1: a key must begin with a slash"
    elif [ -n "${RAFTEXAMPLE_LOGIN-}" ] && [ ! -r "$RAFTEXAMPLE_LOGIN" ]; then
        echo "RAFTEXAMPLE_LOGIN is not the path of a file that you may read"
    elif has_password && [ -n "${RAFTEXAMPLE_TOKEN-}" ] && [ -n "${RAFTEXAMPLE_USER-}" ]; then
        echo "RAFTEXAMPLE_TOKEN and RAFTEXAMPLE_USER are both set: remove one of them"
    elif has_password && [ -z "${RAFTEXAMPLE_TOKEN-}${RAFTEXAMPLE_PASSWORD-}" ] &&
        [ "${RAFTEXAMPLE_USER#*:}" = "$RAFTEXAMPLE_USER" ]; then
        echo "RAFTEXAMPLE_USER must be NAME:PASSWORD, or a name whose password is in RAFTEXAMPLE_PASSWORD"
    elif [ -z "$(find_nodes)" ]; then
        echo "no node is known: set RAFTEXAMPLE_LOGIN to a file from raftexample user add, or set RAFTEXAMPLE_URL"
    else
        return 0
    fi >&2
    return 1
)

# setting NAME VALUE: print a line of curl's configuration, unless VALUE is empty.
setting()
{
    [ -z "$2" ] || printf '%s = "%s"\n' "$1" "$(printf %s "$2" | sed 's/[\\"]/\\&/g')"
}

# tls_settings CA CERTIFICATE KEY: curl would take a colon in the path of the certificate
# for the start of a password, so we escape it.
tls_settings()
{
    setting cacert "$1"
    [ -z "$2" ] || setting cert "$(printf %s "$2" | sed 's/[\\:]/\\&/g')"
    setting key "$3"
}

# login_settings NODE: print the configuration with which curl logs in at this node.
login_settings()
{
    if [ -n "${RAFTEXAMPLE_LOGIN-}" ]; then
        tls_settings "$RAFTEXAMPLE_LOGIN" "$RAFTEXAMPLE_LOGIN" "$RAFTEXAMPLE_LOGIN"
        return
    fi
    tls_settings "${RAFTEXAMPLE_CACERT-}" "${RAFTEXAMPLE_CLIENT_CERT-}" "${RAFTEXAMPLE_CLIENT_KEY-}"
    if has_password && is_private "$1"; then
        setting oauth2-bearer "${RAFTEXAMPLE_TOKEN-}"
        setting user "${RAFTEXAMPLE_USER:+$RAFTEXAMPLE_USER${RAFTEXAMPLE_PASSWORD:+:$RAFTEXAMPLE_PASSWORD}}"
        ! is_local "$1" || setting noproxy '*' # a proxy could read it
    fi
}

# Succeed if we log in with a token or a password.
has_password()
{
    [ -z "${RAFTEXAMPLE_LOGIN-}" ] && [ -n "${RAFTEXAMPLE_TOKEN:+set}${RAFTEXAMPLE_USER:+set}" ]
}

# --- requests ---

# curl_key NODE KEY [OPTION...]: run curl for exactly this key, even if it contains
# [, { or #. Every user of this machine can see curl's arguments, so credentials go
# through a file descriptor. We also keep it out of the output of `set -x`.
curl_key()
(
    set +x
    url=$1$2 key=$2 settings=$(login_settings "$1")
    shift 2
    exec curl -s -g --http1.1 -K /dev/fd/3 --request-target "$key" "$@" "$url" 3<<END
$settings
END
)

# ask_node NODE KEY [OPTION...]: send one request, with these options of curl. Sets
# status (empty if there is no answer), revision (of the key or the list) and body.
ask_node()
{
    answer=$(with_upload curl_key "$@" -i -m "${seconds:-10}" -H 'Expect:') || case $? in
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

# with_upload COMMAND...: run curl. If `update` has a value to write, we pass it on the
# standard input, because it may be secret, or too long for an argument.
with_upload()
{
    if [ -n "${update_upload-}" ]; then
        { printf %s "$update_upload" || :; } 2>/dev/null | "$@" --data-binary @-
    else
        "$@"
    fi
}

# ask KEY [OPTION...]: send a request to one node after the other, until a node knows
# the outcome. Sets the variables of ask_node. `lost` is not empty if an earlier
# attempt may have been carried out, too.
#
# Fails, and says why, if a node refuses the request or none knows the outcome. A missing
# key and a false condition are ordinary answers.
ask()
{
    lost='' status='' revision='' body=''
    can_ask "$1" || return 1
    for verbosity in --silent --silent --show-error; do # curl explains its last failures
        for node in $(find_nodes); do
            ask_node "$node" "$@" "$verbosity"
            case $status in
            2?? | 304 | 404 | 412) return 0 ;;
            503) sleep 1 ;;                   # the request was not carried out
            '' | 500 | 502 | 504) lost=yes ;; # it may have been carried out
            *) break 2 ;;
            esac
        done
    done
    complain "$node$1"
    if has_password && ! is_private "$node"; then
        echo "your token or password was not sent, because $node has no TLS: use https://" >&2
    fi
    return 1
}

# complain WHAT: print the last answer as an error.
complain()
{
    printf '%s\n' "$1: ${status:-no answer} $body" >&2
}

# --- update ---

# update KEY COMMAND...: COMMAND reads the value and prints the new one. The stored
# value gets a random last line, the mark, which identifies the write.
update()
{
    key=$1
    shift
    while ask "$key"; do
        [ "$status" = 200 ] || { complain "update $key"; return 1; }
        since=$revision
        # COMMAND need not read the value, so a broken pipe is no error.
        new=$({ printf '%s\n' "$body" | without_mark || :; } | "$@") || return 1
        mark=$(new_mark "$new")
        update_upload=$new$newline$mark
        ask "$key" -X PUT -H "If-Match: \"$since\"" || :
        update_upload=''
        case $status:$lost in
        204:*) return 0 ;;
        412:) continue ;;
        412:yes) # the earlier attempt may have succeeded
            was_written "$key" "$since" "$mark" && return 0
            [ $? != 1 ] || continue
            ;;
        esac
        [ -z "$lost" ] || echo "update $key: the change may have happened, or may still happen" >&2
        return 1
    done
    return 1
}

# new_mark VALUE: print a random line that does not change the meaning of VALUE. This is
# a comment, or else 64 spaces and tabs, because JSON has no comments.
new_mark()
{
    if looks_like_json "$1"; then
        od -An -N32 -tx8 /dev/urandom | tr -d ' \n' | tr 0-9a-f '        \t\t\t\t\t\t\t\t'
    else
        echo "# $(od -An -N8 -tx8 /dev/urandom | tr -d ' ')"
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
    for node in $(find_nodes; find_nodes; find_nodes); do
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
        -H "X-After: $after" -H "X-Revision: $at"; do
        [ "$status" = 200 ] || { complain "list $1"; return 1; }
        [ -n "$body" ] || return 0
        printf '%s\n' "$body"
        at=$revision
        after=$(printf '%s\n' "$body" | sed -n '$ s/,"value.*/}/p') # the key of the last pair
    done
    return 1
}

# --- deletion in parts ---

# delete_below DIR: delete all keys that begin with DIR/, 1000 at a time.
delete_below()
{
    [ -n "${1-}" ] || { echo "delete_below: no directory" >&2; return 1; }
    first=$(printf %s "${1%/}/" | base64 | tr -d '\n')
    end=$(printf %s "${1%/}0" | base64 | tr -d '\n') # 0 is the character after /
    while ask /v3/kv/range -d "{\"key\":\"$first\",\"range_end\":\"$end\",\"limit\":1000,\"keys_only\":true}"; do
        [ "$status" = 200 ] || { complain "delete $1"; return 1; }
        last=${body##*'"key":"'}
        [ "$last" != "$body" ] || return 0
        next=$({ printf %s "${last%%'"'*}" | base64 -d; printf '\0'; } | base64 | tr -d '\n')
        ask /v3/kv/deleterange -d "{\"key\":\"$first\",\"range_end\":\"$next\"}" || return 1
        [ "$status" = 200 ] || { complain "delete $1"; return 1; }
    done
    return 1
}
