/**
 * Just enough of a browser to run the page's logic in Node.js: a tree of elements without layout, an address, a server
 * that the test scripts, and timers that fire only on request. Import this file before any module of web/.
 */
import assert from 'node:assert/strict'
import { afterEach } from 'node:test'
import { options } from 'preact'

export class FakeNode {
  parentNode: FakeNode | null = null
  readonly childNodes: FakeNode[] = []
  readonly ownerDocument = document
  readonly style = { setProperty() {} }
  readonly attributeValues = new Map<string, string>()
  readonly #listeners = new Map<string, (event: object) => void>()
  readonly localName: string
  data: string
  value = ''
  checked = false
  selectionStart = 0

  constructor(localName: string, data = '') {
    this.localName = localName
    this.data = data
  }

  get nextSibling(): FakeNode | null {
    return this.parentNode?.childNodes[this.parentNode.childNodes.indexOf(this) + 1] ?? null
  }

  get parentElement(): FakeNode | null {
    return this.parentNode
  }

  /** The text of the node, with one space around each element that is not inline. */
  get text(): string {
    const read = (node: FakeNode): string => {
      const text = node.data + node.childNodes.map(read).join('')
      return /^(#text|span|code|mark)$/.test(node.localName) ? text : ` ${text} `
    }
    return read(this).replace(/\s+/g, ' ').trim()
  }

  /** Finds the descendants with one of these tag names. */
  all(...tags: string[]): FakeNode[] {
    return this.childNodes.flatMap(child => [...(tags.includes(child.localName) ? [child] : []), ...child.all(...tags)])
  }

  /** Sends an event to this node only, and waits for its effects. */
  fire(type: string, fields: object = {}): Promise<void> {
    const event = { type, currentTarget: this, preventDefault() {}, stopPropagation() {}, ...fields }
    this.#listeners.get(type)!.call(this, event)
    return settle()
  }

  insertBefore(child: FakeNode, next: FakeNode | null): void {
    child.remove()
    child.parentNode = this
    this.childNodes.splice(next ? this.childNodes.indexOf(next) : this.childNodes.length, 0, child)
  }

  remove(): void {
    this.parentNode?.childNodes.splice(this.parentNode.childNodes.indexOf(this), 1)
    this.parentNode = null
  }

  removeChild = (child: FakeNode) => child.remove()
  setAttribute = (name: string, value: unknown) => this.attributeValues.set(name, String(value))
  removeAttribute = (name: string) => this.attributeValues.delete(name)
  addEventListener = (type: string, listener: () => void) => this.#listeners.set(type, listener)
  removeEventListener = (type: string) => this.#listeners.delete(type)
  querySelector = () => null
  getBoundingClientRect = () => ({ top: 0 })
  showModal() {}
  setSelectionRange() {}
  click() {}
}

interface OpenRequest {
  /** The method and the path, as in "GET /api/topics". */
  readonly line: string
  readonly headers: Headers
  readonly body: Record<string, unknown>
  /** Sends a string as it is and anything else as JSON, and waits for the effects. */
  respond(body: unknown, status?: number): Promise<void>
  disconnect(): Promise<void>
}

/** The requests that are neither taken by the test nor aborted, oldest first. */
export const requests = new Set<OpenRequest>()
const timers = new Set<{ readonly run: () => void; readonly delayMs: number }>()
const stored = new Map<string, string>()

/** Waits until the page is idle. One turn of the event loop suffices, because the fakes use only microtasks. */
export function settle(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}

/** Takes the oldest open request whose line starts with `start`. */
export function takeRequest(start = ''): OpenRequest {
  const request = [...requests].find(({ line }) => line.startsWith(start))
  assert.ok(request, `no request ${start} among: ${[...requests].map(({ line }) => line)}`)
  requests.delete(request)
  return request
}

/** Fires all pending timers, and returns their delays. */
export async function fireTimers(): Promise<number[]> {
  const due = [...timers]
  timers.clear()
  for (const { run } of due) run()
  await settle()
  return due.map(({ delayMs }) => delayMs)
}

export function setHidden(hidden: boolean): void {
  Object.assign(document, { hidden }).dispatchEvent(new Event('visibilitychange'))
}

function fetch(path: string, { method, headers, body, signal }: RequestInit): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const request: OpenRequest = {
      line: `${method} ${path}`,
      headers: headers as Headers,
      body: JSON.parse(String(body ?? '{}')),
      respond(value, status = 200) {
        const text = async () => (typeof value === 'string' ? value : JSON.stringify(value))
        resolve({ status, ok: status < 300, text })
        return settle()
      },
      disconnect() {
        reject(new TypeError('Failed to fetch'))
        return settle()
      },
    }
    requests.add(request)
    signal?.addEventListener('abort', () => requests.delete(request) && reject(signal.reason))
  })
}

const goTo = (_state: null, _title: string, { href }: URL) => Object.assign(location, { href })
const globals = {
  document: Object.assign(new EventTarget(), {
    createElement: (tag: string) => new FakeNode(tag),
    createElementNS: (_namespace: string, tag: string) => new FakeNode(tag),
    createTextNode: (text: string) => new FakeNode('#text', text),
    querySelector: () => null,
  }),
  HTMLElement: FakeNode,
  ResizeObserver: class {
    observe() {}
    disconnect() {}
  },
  location: new URL('http://localhost/'),
  history: { pushState: goTo, replaceState: goTo },
  localStorage: {
    getItem: (name: string) => stored.get(name) ?? null,
    setItem: (name: string, value: string) => stored.set(name, value),
    removeItem: (name: string) => stored.delete(name),
  },
  isSecureContext: false,
  matchMedia: () => new EventTarget(),
  scrollTo() {},
  fetch,
  setTimeout(run: () => void, delayMs: number) {
    const timer = { run, delayMs }
    timers.add(timer)
    return timer
  },
  clearTimeout: (timer: never) => timers.delete(timer),
}
for (const [name, value] of Object.entries(globals)) Object.defineProperty(globalThis, name, { value })
performance.now = () => 0
options.debounceRendering = options.requestAnimationFrame = run => queueMicrotask(run)

afterEach(() => {
  setHidden(false)
  for (const collection of [requests, timers, stored]) collection.clear()
})
