import { useState } from 'preact/hooks'
import { Dialog, IconButton } from '../../ui/index.js'

const EXAMPLES = [
  ['value.status == "FAILED" && value.amount > 100.00', 'Both conditions; || is "or", and ! is "not"'],
  ['value.customer.id in [42, 9007199254740993]', 'One of several values; all digits count'],
  ['value.name.contains("Müller")', 'Also startsWith and endsWith'],
  ['key.matches("(?i)^order-[0-9]+$")', 'A regular expression'],
  ['value.items.exists(item, item.sku == "tea")', 'Any item of a list'],
  ['has(value.coupon)', 'The field is there and is not null'],
  ['headers["trace-id"] == "a1"', 'A header'],
  ['timestamp > now - duration("1h")', 'The last hour'],
  ['value.paidAt >= "2026-01-31T12:00:00+01:00"', 'A time; without a zone, it is in UTC'],
  ['value == null', 'Tombstones'],
] as const

export function FilterHelp() {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <IconButton icon="help" label="Help with filters" title="Help" onClick={() => setOpen(true)} />
      {isOpen && (
        <Dialog title="Filters" isWide onClose={() => setOpen(false)}>
          {/* Focus the first paragraph. Otherwise the dialog would scroll down to its Close button. */}
          <p class="filter-intro" tabIndex={-1} autofocus>
            A filter is a condition in a language based on CEL, the Common Expression Language. It can use{' '}
            <code>key</code>, <code>value</code>, <code>headers</code>, <code>timestamp</code>, <code>partition</code>{' '}
            and <code>offset</code>. In an open message, the button beside a field writes the condition for you.
          </p>
          <dl class="filter-examples">
            {EXAMPLES.map(([filter, meaning]) => (
              <div key={filter}>
                <dt class="mono">{filter}</dt>
                <dd class="hint">{meaning}</dd>
              </div>
            ))}
          </dl>
          <p class="hint">
            <code>ottla consume --filter</code> takes the same conditions.
          </p>
        </Dialog>
      )}
    </>
  )
}
