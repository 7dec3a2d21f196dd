/* Runs the buttons that write. This file is part of the script in keys_page.html.
 *
 * The page changes all the time, because it follows the store. So a button must not work out what to do
 * when it is pressed. Whoever draws it passes a *plan* to `offer`, with the keys, values and revisions
 * that are on the screen, and carryOut sends exactly that. A plan has these fields:
 *
 * - One of `writes`, `deletion` and `undo` describes the write (see writes.js).
 * - `question` is set for a deletion, and if the screen does not yet show all that the write replaces.
 *   We then ask first.
 * - `onDone` shows the outcome, if the write has succeeded.
 * - `conflict` is the message for the case that somebody else was quicker.
 * - `key` is set if the plan is about one key. The user may choose another while we wait, so our
 *   messages then name it.
 *
 * Some buttons first have to read the editor, or ask the node what an undo would write. They offer
 * {prepare}, a function that returns the plan, or null if there is nothing to write. */

let isActing = false; /* a plan is being prepared, confirmed or written */
const ownRevisions = new Set(); /* the revisions that this page has written */

/* Shows a button for a plan, and returns the button. If `plan` is null, the button is disabled. `action`
 * names the kind of plan. */
function offer(action, button, label, plan) {
    setText(button, label);
    button.dataset.action = action;
    return Object.assign(button, {hidden: false, disabled: plan === null, onclick: () => carryOut(plan)});
}

function withdraw(...ids) {
    ids.forEach((id) => Object.assign($(id), {hidden: true, onclick: null}));
}

function setActing(is) {
    isActing = is;
    document.body.classList.toggle('acting', is);
}

/* Every write of the page goes through here. We ignore a button while another action runs. */
async function carryOut(offered) {
    if (isActing) {
        return;
    }
    setActing(true);
    try {
        const plan = await agreedPlan(offered);
        if (plan !== null) {
            showMessage('Waiting for the answer');
            await sendPlan(plan).then(
                (outcome) => {
                    ownRevisions.add(outcome.last);
                    return plan.onDone(outcome);
                },
                (error) => showFailure(plan, error),
            );
            $('message').scrollIntoView({block: 'nearest'});
            checkChosen().catch(() => {}); /* the watch may be late, or down */
        }
    } finally {
        setActing(false);
        showNews();
    }
}

/* Prepares a plan, and asks its question. Returns null if nothing is to be written. */
async function agreedPlan(offered) {
    try {
        const plan = offered.prepare === undefined ? offered : await offered.prepare();
        return plan?.question === undefined || (await isConfirmed(plan.question)) ? plan : null;
    } catch (error) {
        showMessage(refusalText(error), 'bad');
        return null;
    }
}

/* --- reporting the outcome --- */

const aboutKey = (key, text) => (key === undefined || key === chosen?.key ? text : `${shown(key)}: ${text}`);

/* A denial comes last, because it may end with a command to copy. */
const refusalText = (error) =>
    isDenial(error)
        ? `Nothing was written. ${error.wayOn ?? ''}${errorText(error)}`
        : `${errorText(error)}. Nothing was written.`;

function showFailure({key, conflict}, error) {
    if (error instanceof Outdated && error.isDone) {
        showMessage(
            aboutKey(key, `${key === undefined ? 'The keys are' : 'The key is'} already as you wanted.`),
            'good',
        );
    } else if (error instanceof Outdated) {
        showMessage(aboutKey(key, `${conflict}. Nothing was written.`), 'warn');
    } else if (error.nWritten > 0) {
        showMessage(
            `${errorText(error)}. The undo has stopped after it wrote at least ${plural(error.nWritten, 'key')}: look at the latest changes.`,
            'bad',
        );
    } else if (error.wroteNothing) {
        showMessage(aboutKey(key, refusalText(error)), 'bad');
    } else {
        showMessage(
            aboutKey(key, `${errorText(error)}. It may have been written: look at the value before you try again.`),
            'bad',
        );
    }
}

/* --- asking first --- */

/* Shows a dialog, and returns whether the user agrees. `preview` has the elements that show the write,
 * `label` is the text of the button that agrees, and `refused` is our message if the user does not. */
async function isConfirmed({title, text, preview = [], label, refused = 'Nothing was changed.'}) {
    const dialog = $('question');
    const [yes, no] = [make('button', 'main', label), make('button', '', 'Cancel')];

    yes.dataset.action = 'confirm';
    dialog.replaceChildren(
        Object.assign(make('h2', '', title), {id: 'question-title'}),
        Object.assign(make('p', '', text), {id: 'asked'}),
        ...preview,
        make('p', 'line', yes, no),
    );
    dialog.showModal();
    showMessage('');
    no.focus(); /* a stray Enter must not write */
    const agrees = await new Promise((answer) => {
        yes.onclick = () => answer(true);
        no.onclick = dialog.oncancel = () => answer(false);
        /* A browser may close a dialog without the event "cancel". The event "close" comes late, so it
         * can also be that of the previous question. */
        dialog.onclose = () => dialog.open || answer(false);
    });

    dialog.close();
    dialog.replaceChildren();
    if (!agrees) {
        showMessage(refused);
    }
    return agrees;
}
/* Disable the page's keyboard shortcuts while the dialog is open. */
$('question').addEventListener('keydown', (event) => event.stopPropagation());

/* --- double clicks and held keys ---
 *
 * A write takes a few milliseconds, so it is over before the second click of a double click. That click
 * would hit whatever is under the pointer by then, such as "Undo", or the button of a dialog. So we drop
 * a press that repeats the previous one, if it is on an *action*: a button of a dialog, or an element with
 * the attribute data-action. After an action, we also drop a repeated click or a held key anywhere else.
 * A press counts as new once the user has moved the pointer, used another key, or paused. */

const REPEAT_MS = 1000; /* Windows allows up to 900 ms between the clicks; the default is 500 ms */
const REPEAT_PIXELS = 20; /* the two taps of a finger are not at the same place */

let press = {how: '', at: -Infinity, x: 0, y: 0, isRepeat: false, isGuarded: false, isOnAction: false};
const isDropped = () => press.isRepeat && press.isGuarded;

/* Records a press. `how` is the name of the key, or 'pointer'. */
function notePress({timeStamp: at, clientX: x = 0, clientY: y = 0, repeat = false, target}, how) {
    const isOnAction = target instanceof Element && target.closest('[data-action], dialog button') !== null;
    const isStray = (how === 'pointer' || repeat) && (press.isOnAction || isDropped());

    press = {
        how,
        at,
        x,
        y,
        isOnAction,
        isRepeat:
            how === press.how &&
            (repeat || (at - press.at < REPEAT_MS && Math.hypot(x - press.x, y - press.y) < REPEAT_PIXELS)),
        isGuarded: isOnAction || isStray,
    };
}

function dropIfRepeated(event) {
    if (isDropped()) {
        event.preventDefault();
        event.stopImmediatePropagation();
    }
}

addEventListener(
    'pointerdown',
    (event) => {
        notePress(event, 'pointer');
        dropIfRepeated(event);
    },
    true,
);
addEventListener(
    'click',
    (event) => {
        /* `detail` counts the clicks by the user's own setting, which may be slower than REPEAT_MS. It is 0
         * if the click does not come from a pointer. */
        if (event.detail > 0) {
            press.isRepeat ||= event.detail > 1;
            dropIfRepeated(event);
        }
    },
    true,
);
addEventListener(
    'keydown',
    (event) => {
        notePress(event, event.key);
        if (event.key === 'Enter' || event.key === ' ') {
            dropIfRepeated(event);
        }
    },
    true,
);
