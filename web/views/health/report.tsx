import type { Check, Finding, Report } from '#src/services/console/api/health/types.js'
import { Badge, Card, type Column, formatCount, Notice, Table, type Tone } from '../../ui/index.js'

const STATUSES: Record<Check['status'], { readonly label: string; readonly tone: Tone }> = {
  ok: { label: 'Passed', tone: 'good' },
  skipped: { label: 'Skipped', tone: 'neutral' },
  warning: { label: 'Warning', tone: 'warning' },
  error: { label: 'Error', tone: 'bad' },
}

/** For each kind of finding, the link to the page where the user can investigate it. */
const NEXT_PAGES: readonly { readonly label: string; readonly href: string; readonly ids: Finding['id'][] }[] = [
  {
    label: 'Show unhealthy topics',
    href: '/topics?unhealthy=true&internal=true',
    ids: ['partitions-offline', 'under-min-isr', 'under-replicated'],
  },
  { label: 'Show largest topics', href: '/topics?sort=-size&internal=true', ids: ['disk-full'] },
  { label: 'Show topics', href: '/topics', ids: ['min-isr', 'store-failing', 'upload-behind', 'local-retention'] },
  { label: 'Show transactions', href: '/transactions', ids: ['hanging-transaction'] },
  { label: 'Show configs', href: '/configs', ids: ['broker-options', 'replication-factor'] },
  {
    label: 'Show nodes',
    href: '/nodes',
    ids: [
      'broker-down',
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

const TITLES: Readonly<Record<string, string>> = { options: 'Configs', copies: 'Mirrors and restores' }

const COLUMNS: readonly Column<Check>[] = [
  { title: 'Check', cell: ({ name }) => TITLES[name] ?? name[0]!.toUpperCase() + name.slice(1) },
  { title: 'Result', cell: ({ status }) => <Status status={status} /> },
  { title: 'Detail', hasNames: true, cell: ({ detail }) => <span class="muted">{detail}</span> },
]

function Status({ status }: { status: Check['status'] }) {
  return <Badge tone={STATUSES[status].tone}>{STATUSES[status].label}</Badge>
}

export function Findings({ ok, checks, findings }: Report) {
  const passed = checks.filter(({ status }) => status === 'ok').length
  const skipped = checks.filter(({ status }) => status === 'skipped').length
  const summary = `${passed} of ${formatCount(checks.length, 'check')} passed${skipped > 0 ? `, ${skipped} skipped` : ''}.`
  if (findings.length === 0)
    return (
      <Notice tone="good" title="No problems found">
        {summary}
      </Notice>
    )
  return (
    <>
      <Notice
        tone={ok ? 'warning' : 'bad'}
        title={ok ? 'The cluster works, but needs attention' : 'The cluster has problems that affect clients'}
      >
        {summary}
      </Notice>
      <Card title="Recommended actions">
        <ul class="findings">
          {findings.map(finding => (
            <Action key={finding.problem} {...finding} />
          ))}
        </ul>
      </Card>
    </>
  )
}

function Action({ id, severity, problem, fix, settings, commands = [] }: Finding) {
  const next = NEXT_PAGES.find(({ ids }) => ids.includes(id))
  const lines = [...Object.entries(settings ?? {}).map(([name, value]) => `${name}=${value}`), ...commands]
  return (
    <li>
      <Status status={severity} />
      <div class="finding">
        <strong>{problem}</strong>
        <p class="muted">{fix}</p>
        {lines.length > 0 && <pre>{lines.join('\n')}</pre>}
      </div>
      {next && (
        <a class="button small" href={next.href}>
          {next.label}
        </a>
      )}
    </li>
  )
}

export function Checks({ checks }: { checks: readonly Check[] }) {
  return (
    <Card title="Checks">
      <Table label="Checks" prefix="checks" rows={checks} columns={COLUMNS} rowKey={row => row.name} />
    </Card>
  )
}
