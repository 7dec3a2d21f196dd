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

const showFault = (error) => showMessage(error.message, 'bad');

/* Shows what was done, with the button that undoes it. */
function showDone(text, button) {
    showMessage(text, 'good');
    $('message').append(' ', button);
}
