import { useMemo, useState } from 'preact/hooks'
import type { SubjectDetail, SubjectVersion, Usage, Version } from '#src/serde/registry/types.js'
import {
  Badge,
  Button,
  Card,
  CopyButton,
  formatCount,
  Loaded,
  links,
  Page,
  type Resource,
  Select,
  setParams,
  url,
  useData,
  useParams,
  visibleName,
} from '../../ui/index.js'
import { Code, TYPE_NAMES } from '../messages/code.js'
import { DeleteButton } from './delete.js'
import { Diff } from './diff.js'
import { LevelButton } from './level.js'
import { RegisterDialog } from './register.js'
import { metadataAndRules, schemaText } from './schema-text.js'

export const BACK = { label: 'Schemas', href: '/schemas' }

export function VersionLink({ subject, version }: SubjectVersion) {
  return (
    <a href={links.subject(subject, { version: version > 0 && version })}>
      {visibleName(subject)}, version {version}
    </a>
  )
}

function useVersion(subject: string, version: string | null | undefined): Resource<Version> {
  return useData(version ? url('/api/subject/version', { subject, version }) : null)
}

export function SubjectView({ subject }: { subject: string }) {
  const params = useParams()
  const resource = useData<SubjectDetail>(url('/api/subject', { subject }))
  const { data } = resource
  const latest = data?.versions.findLast(({ isDeleted }) => !isDeleted)
  const chosen = params.get('version') ?? (latest ?? data?.versions.at(-1))?.version.toString()
  const shown = useVersion(subject, chosen)
  const [base, setBase] = useState<Version | undefined>(undefined)
  const options = (data?.versions ?? []).toReversed().map(one => ({
    value: String(one.version),
    label: `${one.version}${one.isDeleted ? ' (deleted)' : one === latest ? ' (latest)' : ''}`,
  }))
  const actions = data && (
    <>
      <DeleteButton subject={subject} isDeleted={latest === undefined} isLast />
      <LevelButton subject={subject} current={data} />
      <Button kind="primary" icon="plus" writes aria-disabled={!shown.data} onClick={() => setBase(shown.data)}>
        New version
      </Button>
    </>
  )
  const description = data?.level && `Compatibility: ${data.level}${data.isInherited ? ' (default)' : ''}`
  return (
    <Page title={visibleName(subject)} back={BACK} description={description} actions={actions}>
      <Loaded of={resource}>
        {({ versions }) => (
          <>
            <div class="toolbar">
              <Select
                label="Version"
                options={options}
                value={chosen ?? ''}
                onChange={version => setParams({ version }, { push: true })}
              />
              {versions.length > 1 && (
                <Select
                  label="Compare with"
                  options={[{ value: '', label: 'Nothing' }, ...options]}
                  value={params.get('compare') ?? ''}
                  onChange={other => setParams({ version: chosen, compare: other || null }, { push: true })}
                />
              )}
            </div>
            <Loaded of={shown}>{version => <VersionView shown={version} versions={versions} />}</Loaded>
          </>
        )}
      </Loaded>
      {base && <RegisterDialog base={base} onClose={() => setBase(undefined)} />}
    </Page>
  )
}

function VersionView({ shown, versions }: { shown: Version; versions: SubjectDetail['versions'] }) {
  const { subject, version, type, id } = shown
  const compare = useParams().get('compare')
  const other = useVersion(subject, compare)
  const text = useMemo(() => schemaText(shown), [shown])
  const extras = metadataAndRules(shown)
  const isDeleted = versions.some(one => one.version === version && one.isDeleted)
  const title = (
    <span class="row">
      Version {version} <Badge tone="info">{TYPE_NAMES[type] ?? type}</Badge> <Badge>id {id}</Badge>{' '}
      {isDeleted && <Badge tone="bad">deleted</Badge>}
    </span>
  )
  const actions = (
    <>
      <CopyButton text={text} label="Copy schema" />
      <DeleteButton subject={subject} version={version} isDeleted={isDeleted} isLast={versions.length === 1} />
    </>
  )
  return (
    <>
      <Card title={title} actions={actions}>
        {compare ? (
          <Loaded of={other}>{before => <Diff before={before} after={shown} />}</Loaded>
        ) : (
          <Code text={text} isJson={type !== 'PROTOBUF'} />
        )}
      </Card>
      <References of={shown} />
      {extras && (
        <Card title="Metadata and rules">
          <Code text={extras} isJson />
        </Card>
      )}
    </>
  )
}

function References({ of: { subject, version, references } }: { of: Version }) {
  const [limit, setLimit] = useState(50)
  const usage = useData<Usage>(url('/api/subject/usage', { subject, version, limit }))
  return (
    <div class="columns">
      <Card title="References">
        {references.length === 0 && <p class="muted">This version refers to no other schema.</p>}
        {references.map(one => (
          <p key={one.name}>
            <code>{one.name}</code>: <VersionLink subject={one.target} version={one.version} />
          </p>
        ))}
      </Card>
      <Card title="Referenced by">
        <Loaded of={usage}>
          {({ versions, more, isCut }) => (
            <>
              {versions.length + more === 0 && <p class="muted">No schema refers to this version.</p>}
              {versions.map(one => (
                <p key={`${one.version} ${one.subject}`}>
                  <VersionLink {...one} />
                </p>
              ))}
              {more > 0 && <p class="muted">{formatCount(more, 'schema')} not shown.</p>}
              {isCut && (
                <Button isSmall onClick={() => setLimit(4 * limit)}>
                  Show more
                </Button>
              )}
            </>
          )}
        </Loaded>
      </Card>
    </div>
  )
}
