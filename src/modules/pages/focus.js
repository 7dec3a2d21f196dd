/* Keeps the focus of the keyboard near the user's last action. This file is part of the script in
 * keys_page.html.
 *
 * The page redraws its lists and buttons whenever the store changes. If that removes or hides the element
 * with the focus, the browser drops the focus, and the user has to begin at the top of the page again. We
 * repair that here for all views. A view only has to give the items of a list a `data-id`, by which we
 * recognize an item that was drawn anew. */

const ITEMS = 'button, [role=treeitem]';

/* The element in <main> that had the focus last, or null. We also record its surroundings, because we
 * cannot find them once it is removed. */
let focused = null;

/* Moves the focus to a node, if there is one that can take it. */
function focusOn(/** @type {Node | null} */ node, /** @type {FocusOptions} */ options = {}) {
    if (node instanceof HTMLElement) {
        node.focus(options);
    }
}

function surroundingsOf(/** @type {Element} */ element) {
    const list = element.closest('ol, ul, [role=group]');

    return {
        element,
        list,
        index: [...(list?.querySelectorAll(ITEMS) ?? [])].indexOf(element),
        containers: [element.closest('#message'), element.closest('section')],
    };
}

/* Returns the elements that may get the focus back, the best one first. Some of them may be missing. */
function successorsOf({element, list, index, containers}) {
    const items = [...(list?.querySelectorAll(ITEMS) ?? [])];
    const {id} = element.dataset;

    return [
        element,
        items.find((item) => id !== undefined && item.dataset.id === id),
        items[index] ?? items.at(-1),
        ...containers,
    ];
}

/* Gives the focus back if one of these changes of the page has taken it. */
function restoreFocus(/** @type {MutationRecord[]} */ mutations) {
    if (focused === null || $('question').open || ![document.body, focused.element].includes(document.activeElement)) {
        return;
    }
    const {element} = focused;

    if (!element.isConnected || mutations.some(({type, target}) => type === 'attributes' && target.contains(element))) {
        const successor = successorsOf(focused).find((other) => other?.getClientRects().length > 0 && !other.disabled);
        focusOn(successor, {preventScroll: true});
    }
}

addEventListener('focusin', ({target}) => {
    if (target instanceof Element && !$('question').contains(target)) {
        focused = target.closest('main') === null ? null : surroundingsOf(target);
    }
});
/* A click on the background drops the focus on purpose. */
addEventListener('pointerdown', ({target}) => {
    if (!isWithin(target, 'main, dialog')) {
        focused = null;
    }
});
new MutationObserver(restoreFocus).observe(document.querySelector('main'), {
    subtree: true,
    childList: true,
    attributeFilter: ['hidden', 'disabled'],
});
