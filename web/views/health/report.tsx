import type { ComponentChildren } from 'preact'
import type { Cause, Check, Report, Runbook } from '#src/services/console/api/health/types.js'
import {
  Badge,
  Card,
  type Column,
  CopyButton,
  Dialog,
  formatCount,
  Notice,
  TableCard,
  type Tone,
  url,
  urlWith,
  useParam,
} from '../../ui/index.js'

const STATUSES: Record<Check['status'], { readonly label: string; readonly tone: Tone }> = {
  ok: { label: 'Passed', tone: 'good' },
  skipped: { label: 'Skipped', tone: 'neutral' },
  warning: { label: 'Warning', tone: 'warning' },
  error: { label: 'Error', tone: 'bad' },
}

/** For each kind of finding, the link to the page where the user can investigate it. */
const NEXT_PAGES: readonly { readonly label: string; readonly href: string; readonly ids: Cause['id'][] }[] = [
  {
    label: 'Show unhealthy topics',
    href: '/topics?unhealthy=true&internal=true',
    ids: ['partitions-offline', 'under-min-isr', 'under-replicated'],
  },
  { label: 'Show largest topics', href: '/topics?sort=-size&internal=true', ids: ['disk-full'] },
  { label: 'Show topics', href: '/topics', ids: ['min-isr', 'store-failing', 'upload-behind', 'local-retention'] },
  { label: 'Show transactions', href: '/transactions', ids: ['hanging-transaction'] },
  { label: 'Show groups', href: '/groups', ids: ['stuck-consumer'] },
  { label: 'Show configs', href: '/configs', ids: ['broker-options', 'replication-factor'] },
  {
    label: 'Show nodes',
    href: '/nodes',
    ids: [
      'broker-down',
      'node-locked-out',
      'node-login-failed',
      'broker-sick',
      'demotion-delayed',
      'leader-unreachable',
      'advertised-unreachable',
      'single-rack',
      'disk-offline',
      'replica-damaged',
      'replica-repaired',
      'no-controller',
      'voter-behind',
      'voter-replaced',
      'voter-unreachable',
      'voter-address',
      'unbalanced',
      'unfinished-drain',
    ],
  },
]

const TITLES: Readonly<Record<string, string>> = {
  options: 'Configs',
  access: 'Writes and reads',
  offsets: 'Committed offsets',
  copies: 'Mirrors and restores',
  groups: 'Consumer groups',
}

const COLUMNS: readonly Column<Check>[] = [
  { title: 'Check', cell: ({ name }) => TITLES[name] ?? name[0]!.toUpperCase() + name.slice(1) },
  { title: 'Result', cell: ({ status }) => <Status status={status} /> },
  { title: 'Detail', hasNames: true, cell: ({ detail }) => <span class="muted">{detail}</span> },
]

function Status({ status }: { status: Check['status'] }) {
  return <Badge tone={STATUSES[status].tone}>{STATUSES[status].label}</Badge>
}

export function Findings({ ok, summary, causes, checks, findings, runbooks }: Report) {
  const [opened, open] = useParam('runbook')
  const passed = checks.filter(({ status }) => status === 'ok').length
  const skipped = checks.filter(({ status }) => status === 'skipped').length
  const runbook = Object.entries(runbooks).find(([path]) => anchorOf(path) === opened)?.[1]
  const explained = causes.filter(cause => cause.runbook !== null && anchorOf(cause.runbook) === opened)
  const isRefused = summary.canWrite === false || summary.canRead === false
  const tone = !ok || summary.isDataAtRisk ? 'bad' : causes.length > 0 ? 'warning' : isRefused ? 'info' : 'good'
  return (
    <>
      <Notice tone={tone} title={summary.text}>
        {passed} of {formatCount(checks.length, 'check')} passed{skipped > 0 && `, ${skipped} skipped`}.
      </Notice>
      {causes.length > 0 && (
        <Card title="What to do">
          <ul class="findings">
            {causes.map((cause, at) => (
              <CauseItem
                key={`${cause.id} ${at}`}
                cause={cause}
                ids={findings.filter(one => one.cause === cause.id).map(({ id }) => id)}
                hasRunbook={cause.runbook !== null && cause.runbook in runbooks}
              />
            ))}
          </ul>
        </Card>
      )}
      {runbook && (
        <RunbookDialog {...runbook} onClose={() => open('')}>
          <TransactionLinks causes={explained} />
        </RunbookDialog>
      )}
    </>
  )
}

function anchorOf(path: string): string {
  return path.slice(path.indexOf('#') + 1)
}

/** Links to the open transactions that block groups. */
function TransactionLinks({ causes }: { causes: readonly Cause[] }) {
  const partitions = [...new Set(causes.flatMap(({ blockedPartition }) => blockedPartition ?? []))]
  return partitions.map(filter => (
    <a key={filter} class="button small" href={url('/transactions', { filter })}>
      Show the transaction{partitions.length > 1 && ` in ${filter}`}
    </a>
  ))
}

/** Shows a cause. `ids` are those of its findings, including its consequences. */
function CauseItem({ cause, ids, hasRunbook }: { cause: Cause; ids: readonly Cause['id'][]; hasRunbook: boolean }) {
  const { severity, problem, consequences, steps, runbook } = cause
  const pages = NEXT_PAGES.filter(page => page.ids.some(id => ids.includes(id)))
  return (
    <li>
      <Status status={severity} />
      <div class="finding">
        <strong>{problem}</strong>
        {consequences.length > 0 && (
          <ul class="muted">
            {consequences.map(text => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        )}
        {steps.map(step => (
          <Advice key={step.text} {...step} />
        ))}
        <div class="row">
          {hasRunbook && (
            <a class="button small" href={urlWith({ runbook: anchorOf(runbook!) })}>
              Open the runbook
            </a>
          )}
          <TransactionLinks causes={[cause]} />
          {pages.map(({ label, href }) => (
            <a key={href} class="button small" href={href}>
              {label}
            </a>
          ))}
        </div>
      </div>
    </li>
  )
}

function Advice({ text, settings = {}, commands = [] }: Cause['steps'][number]) {
  const lines = [...Object.entries(settings).map(([name, value]) => `${name}=${value}`), ...commands].join('\n')
  return (
    <>
      <p>
        <WithCode text={text} />
      </p>
      {lines !== '' && (
        <div class="advised">
          <pre>{lines}</pre>
          <CopyButton text={lines} />
        </div>
      )}
    </>
  )
}

/** Shows the parts in backticks as code. */
function WithCode({ text }: { text: string }) {
  return <>{text.split(/`([^`]+)`/).map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}</>
}

function RunbookDialog(props: Runbook & { onClose(): void; children: ComponentChildren }) {
  const { title, steps, details, onClose, children } = props
  return (
    <Dialog title={title} isWide actions={children} onClose={onClose}>
      <ol class="runbook">
        {steps.map(step => (
          <li key={step}>
            <WithCode text={step} />
          </li>
        ))}
      </ol>
      <p class="muted">The manual has the details under “{details[0]}”.</p>
    </Dialog>
  )
}

export function Checks({ checks }: { checks: readonly Check[] }) {
  return <TableCard label="Checks" prefix="checks" rows={checks} columns={COLUMNS} rowKey={row => row.name} />
}
