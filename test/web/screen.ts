/** Renders a component in the fake browser, and operates it by its labels. */
import './fake-browser.js'
import assert from 'node:assert/strict'
import { afterEach } from 'node:test'
import { type ComponentType, h, render } from 'preact'
import { navigate } from '../../web/ui/router.js'
import { SessionContext } from '../../web/ui/session.js'
import { FakeNode, settle } from './fake-browser.js'

const SESSION = {
  login: 'none',
  isLoggedIn: true,
  user: null,
  hasRegistry: true,
  nodeId: 1,
  isReadOnly: false,
  clusterName: 'prod',
} as const

export const screen = new FakeNode('main')
const root = screen as unknown as Element
afterEach(() => render(null, root))

export function show<Props extends object>(
  component: ComponentType<Props>,
  props: NoInfer<Props>,
  address = '/',
): Promise<void> {
  render(null, root)
  navigate(address)
  render(h(SessionContext.Provider, { value: SESSION }, h(component, props)), root)
  return settle()
}

export function see(...texts: string[]): void {
  for (const text of texts) assert.ok(screen.text.includes(text), `"${text}" is not in: ${screen.text}`)
}

/** Finds a button, link or form field by its label. Of several it takes the last, which is in the dialog if any is. */
export function control(name: string): FakeNode {
  const named = screen
    .all('button', 'a', 'label', 'input')
    .findLast(node => (node.attributeValues.get('aria-label') ?? node.text) === name)
  assert.ok(named, `there is no "${name}" in: ${screen.text}`)
  if (named.localName !== 'label') return named
  return named.all('input')[0] ?? named.nextSibling!
}

export function click(name: string): Promise<void> {
  return control(name).fire('click')
}

export async function fill(values: Readonly<Record<string, string | boolean>>): Promise<void> {
  for (const [label, value] of Object.entries(values)) {
    if (typeof value === 'boolean') await Object.assign(control(label), { checked: value }).fire('change')
    else await Object.assign(control(label), { value, selectionStart: value.length }).fire('input')
  }
}

export function submit(): Promise<void> {
  return screen.all('form').at(-1)!.fire('submit')
}

/** The text of each row in the bodies of all tables. */
export function rows(): string[] {
  return screen.all('tbody').flatMap(body => body.all('tr').map(row => row.text))
}
