/* Runs the buttons that copy a link, or a shell command that returns what the page shows. This file is
 * part of the script in keys_page.html. */

/* Quotes a string for bash. Bytes that are not text are escaped. */
function quoted(s) {
    const text = textOf(s);

    return text !== null
        ? `'${text.replaceAll("'", "'\\''")}'`
        : `$'${s.replace(/[^ -~]|['\\]/g, (c) => `\\x${hex(c)}`)}'`;
}

/* Returns a URL as a word for the shell. */
const urlWord = (url) => (/^[\w.:/-]+$/.test(url) ? url : quoted(url));

/* We pass only the user name, so that the command prompts for the password. */
const userOption = (name) => (login === null ? '' : ` ${name} ${quoted(fromText(login.user || 'token'))}`);

/* A cluster with TLS has its own CA, which our commands write to ca.pem (docs/secure.md). An address with a
 * path or without a port is that of a proxy, whose certificate does not come from that CA. */
const CA_OPTION = /^https:\/\/[^/]+:\d+$/.test(root) ? ' --cacert ca.pem' : '';

function curlOf({key, folder}) {
    const at = past === null ? '' : ` -H 'X-Revision: ${past.revision}'`;

    if (!fitsUrl(key ?? folder)) {
        const range = {
            ...(key === undefined ? rangeOf(folder) : {key: btoa(key)}),
            ...(past === null ? {} : {revision: past.revision}),
        };
        return `curl${CA_OPTION} ${quoted(`${root}/v3/kv/range`)} -d '${JSON.stringify(range)}'${userOption('-u')}`;
    }
    return `curl${CA_OPTION} ${quoted(root + (key ?? folder))}${folder === undefined ? '' : " -H 'Accept: application/x-ndjson'"}${at}${userOption('-u')}`;
}

function etcdctlOf({key, folder}) {
    return (
        `etcdctl --endpoints=${urlWord(location.origin)}${CA_OPTION}${userOption('--user')} get ${folder === undefined ? '' : '--prefix '}` +
        `${past === null ? '' : `--rev=${past.revision} `}-- ${quoted(key ?? folder)}`
    );
}

async function copy(text) {
    Object.assign($('command'), {textContent: text, hidden: false});
    /* Browsers allow clipboard access only on localhost or over TLS. */
    await navigator.clipboard?.writeText(text).then(
        () => showMessage('Copied.'),
        () => {},
    );
}
$('link').addEventListener('click', () => {
    if (chosen.selected === Infinity) {
        /* Pin the link to the current version, because it may be opened much later. */
        chosen.selected = chosen.compared?.versions.all[0]?.revision ?? Infinity;
    }
    keepPlace();
    void copy(`${root}/${placeText()}`);
});
$('curl').addEventListener('click', () => copy(curlOf(chosen)));
$('etcdctl').addEventListener('click', () => copy(etcdctlOf(chosen)));
