/* Shows who is logged in, and lets people log in and out. Both pages include this file.
 *
 * A page only ever holds the data of one person. When the person changes, we load the page anew. That
 * also ends its requests and its watch. When a login expires, we hide the page instead, so that the same
 * person can log in again and still has their unsaved edits.
 *
 * We exchange the password for a token, and keep only the token. It is in sessionStorage, which ends
 * with the window. A cookie would not do, because the browser sends it by itself, also to other ports.
 * The open windows of a node pass the token to each other. A window that shows another site misses those
 * messages, so localStorage has the id of the current login, and a token with another id is dropped.
 *
 * Only a majority can issue a token. Without one, we exchange the password for a *pass* instead
 * (src/modules/auth/logins.h), and use that like a token. It opens only the tab Cluster of this node. */

/* --- where the login is kept --- */

const LOGIN_ITEM = `login at ${root}`;
/* Set in sessionStorage if the node has not confirmed a logout, so that the next page can say so. */
const UNCONFIRMED_ITEM = `unconfirmed logout at ${root}`;
/* Set in sessionStorage if the page is loaded anew from the form, so that the next page takes the focus. */
const FOCUS_ITEM = `focus at ${root}`;

/** @typedef {'sessionStorage' | 'localStorage'} StorageName */

/* Both functions take the name of a storage, because browsers that forbid it fail as soon as we look it up. */
function readItem(/** @type {StorageName} */ storage, item = LOGIN_ITEM) {
    try {
        return JSON.parse(window[storage].getItem(item));
    } catch {
        return null;
    }
}

function writeItem(/** @type {StorageName} */ storage, value, item = LOGIN_ITEM) {
    try {
        value === null ? window[storage].removeItem(item) : window[storage].setItem(item, JSON.stringify(value));
    } catch {
        /* takeLogin notices that the login is not kept. */
    }
}

function keptLogin() {
    const kept = readItem('sessionStorage');

    return kept?.id === undefined || kept.id === readItem('localStorage') ? kept : null;
}

const loginFields = (token = login?.token) => (token === undefined ? {} : {Authorization: `Bearer ${token}`});

const PASS_FIELDS = {Accept: 'application/vnd.raftexample.pass+json'};

/* Asks this node to end a pass. `keepalive` lets the request outlast the page. */
const endPass = (pass) =>
    fetchPlain('/', {method: 'DELETE', headers: {...PASS_FIELDS, ...loginFields(pass)}, keepalive: true});

/* Keeps `next` in place of the kept login. If that was a pass, we end it now, because a later logout
 * would no longer know it. */
function replaceKeptLogin(next) {
    const kept = keptLogin();

    if (kept?.isPass && kept.token !== next?.token) {
        endPass(kept.token).catch(() => {});
    }
    writeItem('sessionStorage', next);
}

const LINK_WITH_TOKEN = /^#token=([0-9a-f]+)$/;
const withoutPlace = () => location.pathname + location.search;

/* `raftexample view` prints a link with its token. We take the token out of the address, so that a copied
 * link does not give it away. Any site can make such a link, so its login gets no id, and does not reach
 * other windows. */
function loginOfLink() {
    const token = LINK_WITH_TOKEN.exec(location.hash)?.[1];

    if (token === undefined) {
        return null;
    }
    history.replaceState(null, '', withoutPlace());
    return {token, user: 'view', person: 'view'};
}

/* The login that we send, as {id, token, user, person, isPass}, or null. `user` is the name that was
 * typed. `person` is the same for two logins of the same user. */
let login = loginOfLink() ?? keptLogin();
replaceKeptLogin(login);

/* Who the node takes us for (src/modules/auth/module.c), or null until it has said so. */
let identity = null;

/* Whether the node is `raftexample view`, which has one token in place of users. Only the form needs to
 * know, so we find out when we show it. */
let isView = false;

/* Why the form is shown, or null if it is not:
 *
 *    offered   the user has asked for it
 *    needed    the page has nothing to show without a login
 *    ended     the node no longer accepts `login`
 *    leaving   the user has logged out, and we wait for the node to confirm it */
let formReason = null;
const hasLoginEnded = () => formReason === 'ended';

const CLUSTER_TAB = '?cluster';
const isClusterTab = document.body.dataset.tab === CLUSTER_TAB;

/* --- keys in the browser's history ---
 *
 * The address has the name of the chosen key, and a page cannot delete entries of the history. So each
 * entry records whose it is. If somebody else goes back to it, we take the key out of the address. */

/* Returns whose the entries are that we make now. Visitors own none, so that a link survives their login.
 * A login that the browser sends by itself needs no name, because it is always the same. */
function placeOwner() {
    if (login !== null) {
        return hasLoginEnded() ? undefined : login.person;
    }
    return identity?.kind === 'none' ? undefined : 'browser';
}

function guardPlace() {
    const {owner, hash = location.hash} = history.state ?? {};

    if (owner !== undefined) {
        const isOwn = owner === placeOwner();
        history.replaceState(isOwn ? {owner} : {owner, hash}, '', withoutPlace() + (isOwn ? hash : ''));
    }
}

function claimPlace() {
    if (identity?.isAccepted && placeOwner() !== undefined && history.state?.owner !== placeOwner()) {
        history.replaceState({owner: placeOwner()}, '');
    }
}

guardPlace();
addEventListener('popstate', () => {
    guardPlace();
    claimPlace();
});

/* --- elements of the login --- */

const loginStyle = new CSSStyleSheet();
loginStyle.replaceSync(`
    #account { display: flex; align-items: center; gap: 10px; margin-left: auto; overflow-wrap: anywhere; }
    #account b { color: var(--text); font-weight: 650; }
    #account button { flex: none; }
    #login { max-width: 440px; margin: 24px auto; padding: 20px; background: var(--card); border: 1px solid var(--line); border-radius: 12px; }
    #login h2 { font-size: 18px; }
    #login p:not(:empty), #login label { display: block; margin-top: 10px; }
    #login input { display: block; width: 100%; min-height: 44px; margin-top: 3px; padding: 6px 10px; font: inherit; font-size: 16px;
                   outline-offset: -1px; color: inherit; background: none; border: 1px solid var(--line); border-radius: 8px; }
    #login button { margin: 8px 10px 0 0; }
    #submit:enabled { background: var(--accent); border-color: var(--accent); color: var(--card); font-weight: 650; }
    [data-login=needed] :is(main, #pause), :is([data-login=ended], [data-login=leaving]) > :not(#login) { display: none; }
    main:focus-visible { outline: none; }
    #unconfirmed { max-width: 440px; margin: 24px auto 0; padding: 12px 20px; color: var(--warn); background: var(--card);
                   border: 1px solid var(--warn); border-radius: 12px; }
    @media (max-width: 760px) {
        #account { order: -1; flex-basis: 100%; justify-content: space-between; }
    }`);
document.adoptedStyleSheets = [loginStyle];

const makeWith = (name, properties, ...content) => Object.assign(make(name, '', ...content), properties);

document
    .querySelector('.top')
    .append(
        makeWith(
            'div',
            {id: 'account', className: 'small', hidden: true},
            makeWith('span', {id: 'identity', className: 'muted'}),
            makeWith('button', {id: 'log-in'}, 'Log in'),
            makeWith('button', {id: 'log-out'}, 'Log out'),
        ),
    );
document.querySelector('main').before(
    makeWith(
        'p',
        {id: 'unconfirmed', role: 'alert', hidden: readItem('sessionStorage', UNCONFIRMED_ITEM) === null},
        'This browser has logged you out, but the page could not end your session at the cluster. ' +
            'If somebody has copied its token, the copy works until it expires.',
    ),
    makeWith(
        'form',
        {id: 'login', hidden: true},
        makeWith('h2', {id: 'login-title'}),
        makeWith('p', {id: 'login-reason'}),
        makeWith(
            'div',
            {id: 'login-fields'},
            makeWith(
                'div',
                {id: 'user-field'},
                make(
                    'label',
                    'small',
                    'User',
                    makeWith('input', {id: 'user', autocomplete: 'username', autocapitalize: 'none'}),
                ),
            ),
            make(
                'label',
                'small',
                makeWith('span', {id: 'password-label'}),
                makeWith('input', {
                    id: 'password',
                    type: 'password',
                    autocomplete: 'current-password',
                    required: true,
                }),
            ),
            make('p', 'small muted', 'You stay logged in until you log out, or close all windows of this page.'),
        ),
        makeWith('p', {id: 'refused', className: 'bad', role: 'alert'}),
        make(
            'p',
            '',
            makeWith('button', {id: 'submit'}, 'Log in'),
            makeWith('button', {id: 'dismiss', type: 'button'}),
        ),
    ),
);

writeItem('sessionStorage', null, UNCONFIRMED_ITEM);

/* When the form goes, the keyboard continues at the content, and not at the top of the page. */
const focusContent = () => Object.assign(document.querySelector('main'), {tabIndex: -1}).focus({preventScroll: true});

if (readItem('sessionStorage', FOCUS_ITEM)) {
    writeItem('sessionStorage', null, FOCUS_ITEM);
    focusContent();
}

function identityWords({kind, name, can_log_in: canLogIn}) {
    if (kind === 'none') {
        return [canLogIn ? 'Not logged in' : 'No credentials needed'];
    }
    if (kind === 'pass') {
        return ['Logged in as ', make('b', '', name), ', for the tab Cluster only'];
    }
    if (name === '') {
        return [`Logged in with a ${kind}`];
    }
    return [kind === 'user' ? 'Logged in as ' : 'Logged in with the certificate ', make('b', '', name)];
}

function drawAccount() {
    $('account').hidden = identity?.isAccepted !== true;
    if (!$('account').hidden) {
        setChildren($('identity'), [make('span', '', ...identityWords(identity))]);
        $('log-in').hidden = identity.kind !== 'none' || !identity.can_log_in || formReason !== null;
        $('log-out').hidden = identity.kind === 'none';
    }
}

/* Returns whether the page has unsaved edits. It then objects when the user leaves. */
const hasEdits = () => !dispatchEvent(new Event('beforeunload', {cancelable: true}));

/* Returns the title of the form, its explanation, and the label of the button that dismisses it. */
function formWords() {
    if (formReason === 'leaving') {
        return ['Logging out', 'Waiting for the cluster to end your session.', ''];
    }
    if (isView) {
        return [
            'This view requires its token',
            'raftexample view has printed the token when it started.',
            {offered: 'Cancel', needed: '', ended: 'Log out'}[formReason],
        ];
    }
    if (hasLoginEnded()) {
        const restart = login.isPass ? ' this node has restarted,' : '';
        return [
            'Your session has ended',
            hasEdits()
                ? 'Log in again to get your unsaved edits back. If somebody else logs in, they are discarded.'
                : `It has expired,${restart} or an administrator has changed your user.`,
            'Log out',
        ];
    }
    if (formReason === 'needed' && identity?.kind === 'pass') {
        return [
            'Log in again to see the keys',
            'When you logged in, this node could not check that with the others. So your session opens only the tab Cluster.',
            '',
        ];
    }
    if (formReason === 'needed') {
        return [
            'This cluster requires you to log in',
            identity?.kind === 'certificate' ? 'The certificate of this browser does not give you access.' : '',
            '',
        ];
    }
    if (identity.kind === 'none') {
        return ['Log in', '', 'Cancel'];
    }
    const [what, how] =
        identity.kind === 'certificate'
            ? ['certificate', 'remove the certificate in its settings, and restart it']
            : ['password', 'quit it'];
    return [
        'Only the browser can log you out',
        `It sends your ${what} by itself, and a page cannot stop that. To log out, ${how}.` +
            (identity.can_log_in
                ? ` You can also log in as somebody else here. When they log out, your ${what} counts again.`
                : ''),
        'Close',
    ];
}

function showForm(reason) {
    const wasShown = formReason !== null;

    formReason = reason;
    document.body.dataset.login = reason ?? '';
    $('login').hidden = reason === null;
    $('password').value = '';
    setText($('refused'), '');
    drawAccount();
    if (reason !== null) {
        document.querySelector('dialog')?.close(); /* an open one would block the form */
        drawForm();
        checkForView().catch(() => {});
    } else if (wasShown) {
        focusContent();
    }
}

/* Only a view has a shown moment in /times (time_view.js), and it needs no token for that page. We do not ask
 * a node that refuses us, because a 401 can make the browser forget the password of a proxy. */
async function checkForView() {
    if (identity?.isAccepted || identity?.kind === 'token') {
        isView = (await (await fetchPlain('/times', {})).json()).shown !== undefined;
    }
    if (isView && formReason !== null) {
        drawForm();
    }
}

function drawForm() {
    const [title, explanation, label] = formWords();

    setText($('login-title'), title);
    setText($('login-reason'), explanation);
    Object.assign($('dismiss'), {textContent: label, hidden: label === ''});
    $('login-fields').hidden = $('submit').hidden =
        formReason === 'leaving' || (formReason === 'offered' && !identity.can_log_in);
    $('user-field').hidden = isView;
    $('user').value = isView ? 'view' : (login?.user ?? '');
    setText($('password-label'), isView ? 'Token' : 'Password');
    $($('user').value === '' ? 'user' : 'password').focus();
}

/* --- changing the login --- */

let isLeaving = false;

/* Drops all that the page holds. A pass opens only the tab Cluster, so we then go there. */
function loadAnew(hasNewPass = false) {
    isLeaving = true;
    writeItem('sessionStorage', formReason !== null || null, FOCUS_ITEM);
    document.documentElement.hidden = true;
    hasNewPass && !isClusterTab ? location.replace(CLUSTER_TAB + location.hash) : location.reload();
}
/* This listener comes first, so no question about unsaved edits can keep the old page alive. */
addEventListener('beforeunload', (event) => {
    if (isLeaving) {
        event.stopImmediatePropagation();
    }
});

/* Switches this window to the login `next`, or logs it out if that is null. The page can stay if it
 * belongs to the same person. A page without a login has no secrets, so it also stays if a reload would
 * lose an edit or the login. We then send the event "login" to the window. */
function takeLogin(next) {
    replaceKeptLogin(next);
    const isVisitor = login === null && identity?.kind === 'none';

    if (next === null || !(next.person === login?.person || (isVisitor && (hasEdits() || keptLogin() === null)))) {
        loadAnew();
        return;
    }
    login = next;
    showForm(null);
    guardPlace();
    void checkLogin();
    dispatchEvent(new Event('login'));
}

/* The messages between the windows are {login}, and {wanted} with the id of a login. */
const otherWindows = new BroadcastChannel(LOGIN_ITEM);

otherWindows.addEventListener('message', ({data: {wanted, login: next}}) => {
    if (wanted === undefined) {
        if (next === null ? login !== null : next.id !== login?.id) {
            takeLogin(next);
        }
    } else if (wanted === login?.id && !hasLoginEnded()) {
        otherWindows.postMessage({login});
    }
});

/* Switches the other windows to the login `next`, or logs them out. */
function shareLogin(next) {
    writeItem('localStorage', next?.id ?? null);
    otherWindows.postMessage({login: next});
}

/* The browser may keep a page for its Back button, and show it again after the login has changed. */
addEventListener('pageshow', ({persisted}) => {
    if (persisted && keptLogin()?.token !== login?.token) {
        loadAnew();
    }
});

/* --- asking the node who we are --- */

const PROXY_IN_THE_WAY =
    'A proxy seems to be in the way. It uses the header Authorization for its own credentials, so yours cannot reach the cluster. ' +
    'Open the node without the proxy, or log in at the proxy with a user and password of the cluster.';
const HINT_MS = 3000;
const CHECK_MS = 10000;

async function readIdentity(token) {
    const answer = await fetchPlain('/', {
        headers: {Accept: 'application/vnd.raftexample.identity+json', ...loginFields(token)},
        signal: AbortSignal.timeout(CHECK_MS),
    });

    if (!answer.ok && answer.status !== 401) {
        throw new Error('This node cannot check credentials yet. Try again.');
    }
    return {...(await answer.json()), isAccepted: answer.ok};
}

const isOfHeader = ({kind}) => ['user', 'pass', 'token'].includes(kind);

/* Shows the form in place of the page, which has nothing to show without a login. */
function requireLogin() {
    if (formReason !== 'needed' && !hasLoginEnded() && !isLeaving) {
        showForm('needed');
        /* We have sent no token, so one that the node has seen must be the password of a proxy. */
        setText($('refused'), isOfHeader(identity) && !identity.isAccepted ? PROXY_IN_THE_WAY : '');
    }
}

/* Updates who is logged in, and shows the form if the login is missing or has ended. In the latter case,
 * we send the event "loginended" to the window. If the node does not respond, nothing changes. */
async function checkLogin() {
    const asked = login;
    const found = formReason === 'needed' || hasLoginEnded() ? null : await readIdentity().catch(() => null);

    if (found === null || asked !== login || hasLoginEnded() || isLeaving) {
        return;
    }
    if (login === null && identity?.isAccepted && identity.kind !== 'none' && found.name !== identity.name) {
        loadAnew(); /* the login that the browser sends by itself has changed or ended */
        return;
    }
    identity = found;
    drawAccount();
    if (login !== null && !(found.isAccepted && isOfHeader(found))) {
        writeItem('sessionStorage', null);
        showForm('ended');
        guardPlace();
        dispatchEvent(new Event('loginended'));
    } else if (found.isAccepted && (found.kind !== 'pass' || isClusterTab)) {
        claimPlace();
    } else {
        requireLogin();
    }
}

/* Starts the login on a page that came from the client port. The regular check also keeps the token
 * valid, which would expire some minutes after its last use. */
function keepLogin() {
    const wanted = readItem('localStorage');

    if (login === null && wanted !== null) {
        otherWindows.postMessage({wanted});
    }
    void checkLogin();
    setInterval(checkLogin, CHECK_MS);
}

/* --- logging in and out --- */

/* Asks who a new token belongs to. It travels in the Authorization header, which a proxy with its own
 * login may refuse, replace or drop. So if the node does not accept the token, we blame the proxy. The
 * browser may stall the request while it asks for the proxy's password again, so we show the hint after
 * HINT_MS even without a response. */
async function identityOfNew(token) {
    const hint = setTimeout(() => setText($('refused'), PROXY_IN_THE_WAY), HINT_MS);

    try {
        const found = await readIdentity(token);
        if (!found.isAccepted || !isOfHeader(found)) {
            throw new LoggedOut();
        }
        return found;
    } catch (error) {
        throw error instanceof LoggedOut || error.name === 'TimeoutError' ? new Error(PROXY_IN_THE_WAY) : error;
    } finally {
        clearTimeout(hint);
    }
}

const LOGIN_MS = 60000;
const MAJORITY_MS = 2500; /* how long we wait for a majority; an election takes less */
const CORRUPT = 15; /* the status of gRPC with which a member that has this alarm refuses */

/* Asks the cluster for a token. Returns {token}, or {refusal, isFinal}. A refusal is final unless it is
 * due to the state of the cluster. */
async function askForToken(user, password) {
    const answer = await fetchPlain('/v3/auth/authenticate', {
        method: 'POST',
        body: JSON.stringify({name: user, password}),
        signal: AbortSignal.timeout(LOGIN_MS),
    });
    const {token, code, message = `the answer is ${answer.status}`} = await answer.json().catch(() => ({}));

    return {
        token,
        refusal: `${capital(message.replace('etcdserver: ', ''))}.`,
        isFinal: answer.status < 500 && code !== CORRUPT,
    };
}

/* Asks this node for a pass. Returns {pass}, or {refusal}. */
async function askForPass(user, password) {
    const both = String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`));
    const answer = await fetchPlain('/', {
        headers: {...PASS_FIELDS, Authorization: `Basic ${btoa(both)}`},
        signal: AbortSignal.timeout(LOGIN_MS),
    });

    if (answer.ok) {
        return {pass: (await answer.json()).token};
    }
    return {
        refusal:
            answer.status === 401
                ? 'Invalid user or password, as far as this node knows. It cannot ask the others now.'
                : 'This node cannot check credentials yet. Try again.',
    };
}

/* Returns {token}, {pass} or {refusal}. Without a majority, the request for a token takes long to fail.
 * So we ask for a pass beside it after a while, and take what comes first. If the node is only busy with
 * other passwords, that is the token. */
async function exchangePassword(user, password) {
    const asked = askForToken(user, password);
    const early = await Promise.race([asked, sleep(MAJORITY_MS)]);

    if (early?.isFinal) {
        return early;
    }
    /* A pass would take the user away from their edits. */
    if (hasEdits()) {
        const late = await asked;
        return late.isFinal
            ? late
            : {refusal: 'The cluster cannot check credentials now. Your edits are kept. Try again.'};
    }
    const passed = askForPass(user, password);

    return Promise.race([passed, asked.then((late) => (late.isFinal ? late : passed))]);
}

async function logIn(user, password) {
    const {token, pass, refusal} = await exchangePassword(user, password);

    if (token === undefined && pass === undefined) {
        throw new Error(refusal);
    }
    const {kind} = await identityOfNew(token ?? pass);

    if (pass !== undefined) {
        /* It gets no id, because it would be of no use to the tab Keys in another window. */
        replaceKeptLogin({token: pass, user, person: `pass of ${user}`, isPass: true});
        loadAnew(true);
        return;
    }
    const id = crypto.getRandomValues(new Uint32Array(2)).join('-');
    const next = {id, token, user, person: kind === 'user' ? `user ${user}` : 'view'};

    shareLogin(next);
    takeLogin(next);
}

/* Asks the node to end our token or pass, and returns whether it has ended. `keepalive` lets the request
 * outlast the page. */
async function endSession() {
    const answer = await (identity.kind === 'pass'
        ? endPass(login.token)
        : fetchPlain('/v3/auth/logout', {method: 'POST', body: '{}', headers: loginFields(), keepalive: true}));

    return answer.ok || answer.status === 401;
}

/* We forget the login and hide the page at once. The cluster must also end the token, in case somebody
 * has copied it. If it does not confirm that soon, the next page tells the user. */
async function logOut() {
    const hasSession = ['user', 'pass'].includes(identity?.kind) && !hasLoginEnded();

    isLeaving = true;
    history.replaceState(null, '', withoutPlace());
    writeItem('sessionStorage', null);
    shareLogin(null);
    if (hasSession) {
        showForm('leaving');
        writeItem('sessionStorage', true, UNCONFIRMED_ITEM);
        if (await Promise.race([endSession().catch(() => false), sleep(MAJORITY_MS)])) {
            writeItem('sessionStorage', null, UNCONFIRMED_ITEM);
        }
    }
    loadAnew();
}

$('login').addEventListener('submit', async (event) => {
    event.preventDefault();
    setText($('refused'), '');
    $('submit').disabled = true;
    await logIn($('user').value, $('password').value).catch((error) => {
        setText(
            $('refused'),
            error instanceof TypeError || error.name === 'TimeoutError' ? 'This node did not answer.' : error.message,
        );
        $('password').focus(); /* the disabled button has lost the focus */
    });
    $('submit').disabled = false;
});
$('log-in').addEventListener('click', () => showForm('offered'));
$('dismiss').addEventListener('click', () => (hasLoginEnded() ? logOut() : showForm(null)));

const DISCARD = 'Discard edits and log out';

$('log-out').addEventListener('click', ({detail: nClicks}) => {
    if (login === null) {
        showForm('offered');
    } else if (hasEdits() && ($('log-out').textContent !== DISCARD || nClicks > 1)) {
        $('log-out').textContent = DISCARD;
    } else {
        void logOut();
    }
});
$('log-out').addEventListener('blur', () => {
    $('log-out').textContent = 'Log out';
});
