#compdef raftexample raftexample-dump
# Completion for zsh. Commands and flags, with their descriptions, are taken from the help.

local -a command lines choices
(( CURRENT > 2 )) && [[ $words[2] == [a-z]* ]] && command=($words[2])
(( CURRENT > 3 )) && [[ $command == member ]] && command+=($words[3])
if (( $#command == 0 )) && [[ $words[1] != *-dump ]]; then
    lines=(${(f)"$($words[1] help commands 2>/dev/null; $words[1] help flags)"})
else
    lines=(${(f)"$($words[1] $command --help 2>&1)"})
fi
if [[ $PREFIX == -* ]]; then
    choices=(${(f)"$(print -l -- $lines | sed -nE 's/^  (--[a-z-]+)( [^ ]+)?  +/\1:/p')"})
elif (( CURRENT == 2 )); then
    choices=(${(f)"$(print -l -- $lines |
        sed -nE 's/^  member list .*/member:list and change the members/p; s/^  ([a-z][a-z-]*)  +/\1:/p')"})
elif (( CURRENT == 3 )) && [[ $command == member ]]; then
    choices=(${(f)"$(print -l -- $lines | sed -nE 's/^  member ([a-z]+) +/\1:/p')"})
fi
_describe 'commands and flags' choices || _files
