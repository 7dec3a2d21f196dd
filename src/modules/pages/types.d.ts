/* Types for checking the scripts of this folder (scripts/lint/javascript). No page contains this file. */

type ElementsByTag = HTMLElementTagNameMap & Omit<SVGElementTagNameMap, keyof HTMLElementTagNameMap>;

/* The check adds each id of the page with the type of its element, so a mistyped id is a finding. */
interface ElementsById {}

interface Document {
    getElementById<Id extends keyof ElementsById>(id: Id): ElementsById[Id];
}

/* A folder or a single key that the user may read (tree_view.js). */
type Area = {folder: string; key?: undefined} | {folder?: undefined; key: string};

/* An item of the tree of keys. drawRow attaches the row that it shows. */
interface TreeItem extends HTMLLIElement {
    row: {id: string; level: number; name: string; note: string; key?: string; folder?: string; more?: string};
    readonly nextElementSibling: TreeItem | null;
    readonly previousElementSibling: TreeItem | null;
}

/* A line of the answer to /v3/watch. The gateway sends 64-bit numbers as strings. */
interface WatchMessage {
    result?: {
        header?: {cluster_id: string; revision: string};
        created?: boolean;
        canceled?: boolean;
        watch_id?: string;
        events?: {type?: 'DELETE'; kv: object}[];
    };
    error?: object;
}
