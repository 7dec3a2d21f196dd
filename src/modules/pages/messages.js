/* Tells the user what has happened, in the line below the chosen key. This file is part of the script in
 * keys_page.html. */

/* The write that the message reports, as {key, value, revision}, or null. */
let reported = null;

function showMessage(text, style = '') {
    reported = null;
    $('message').textContent = text;
    $('message').className = style;
    if (style === 'bad' || style === 'warn') {
        $('message').scrollIntoView({block: 'nearest'});
    }
}

const isDenial = (error) => error.status === 403;

/* Says why a request has failed, as a sentence without its full stop. We avoid the words of the browser
 * and of etcd's API, such as "Failed to fetch". The sentence may still be there when the node is back, so
 * it tells of the past. */
function errorText(error) {
    const text = error.message.replace('etcdserver: ', '');

    if (error instanceof TypeError || error.name === 'TimeoutError') {
        return 'This node did not answer';
    }
    if (error.isCompacted) {
        return 'This node has forgotten the values of that time';
    }
    if (text.startsWith('request timed out')) {
        return 'The cluster has not answered in time';
    }
    return capital(text);
}

/* A denial may end with a command to copy, so we do not add a full stop to it. */
const errorSentence = (error) => errorText(error) + (isDenial(error) ? '' : '.');

const showFault = (error) => showMessage(errorSentence(error), 'bad');

/* Shows what was done, with the button that undoes it. */
function showDone(text, button) {
    showMessage(text, 'good');
    $('message').append(' ', button);
}
