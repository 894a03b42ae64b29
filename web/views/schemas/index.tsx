import { useLayoutEffect, useState } from 'preact/hooks'
import type { SubjectLevel, SubjectList, SubjectRow, SubjectVersion } from '#src/serde/registry/types.js'
import {
  Badge,
  Button,
  Card,
  Checkbox,
  type Column,
  Empty,
  Loaded,
  links,
  NONE,
  navigate,
  Page,
  setParams,
  Table,
  TextField,
  url,
  useData,
  useParams,
  useSession,
  visibleName,
} from '../../ui/index.js'
import { Pager } from '../../ui/table.js'
import { TYPE_NAMES } from '../messages/code.js'
import { LevelButton } from './level.js'
import { RegisterDialog } from './register.js'
import { BACK, SubjectView, VersionLink } from './subject.js'

const PAGE_SIZE = 50
const TYPING_MS = 150

const COLUMNS: readonly Column<SubjectRow>[] = [
  {
    title: 'Subject',
    hasNames: true,
    cell: ({ subject }) => <a href={links.subject(subject)}>{visibleName(subject)}</a>,
  },
  { title: 'Type', cell: ({ latest }) => (latest ? <Badge>{TYPE_NAMES[latest.type] ?? latest.type}</Badge> : NONE) },
  { title: 'Version', isNumeric: true, cell: ({ latest }) => latest?.version ?? NONE },
  { title: 'Schema id', isNumeric: true, isOptional: true, cell: ({ latest }) => latest?.id ?? NONE },
]

export function View() {
  const params = useParams()
  const subject = params.get('subject')
  if (!useSession().hasRegistry) {
    return (
      <Page title="Schemas">
        <Card>
          <Empty title="No schema registry">
            Start the broker with <code>--registry</code>, or <code>ottla console</code> with{' '}
            <code>--registry URL</code>.
          </Empty>
        </Card>
      </Page>
    )
  }
  if (subject) return <SubjectView key={subject} subject={subject} />
  return params.has('id') ? <SchemaId id={params.get('id')!} near={params.get('near')} /> : <Subjects />
}

/** The list of subjects. Filtering and paging happen on the server, because there may be 100,000 subjects. */
function Subjects() {
  const params = useParams()
  const filter = params.get('filter') ?? ''
  const deleted = params.has('deleted')
  const page = Math.max(1, Math.floor(Number(params.get('page'))) || 1)
  const [search, setSearch] = useState(filter.trim())
  useLayoutEffect(() => {
    const timer = setTimeout(() => setSearch(filter.trim()), TYPING_MS)
    return () => clearTimeout(timer)
  }, [filter])
  const list = useData<SubjectList>(
    url('/api/schemas', { search, deleted, offset: (page - 1) * PAGE_SIZE, limit: PAGE_SIZE }),
    { keepsPrevious: true },
  )
  const level = useData<SubjectLevel>('/api/schemas/level').data
  const [isRegistering, setRegistering] = useState(false)
  const actions = (
    <>
      {level?.level && <LevelButton subject={null} current={level} />}
      <Button kind="primary" icon="plus" writes onClick={() => setRegistering(true)}>
        New subject
      </Button>
    </>
  )
  const toolbar = (
    <>
      <TextField
        type="search"
        label="Filter subjects"
        hidesLabel
        placeholder="Filter subjects"
        value={filter}
        onChange={text => setParams({ filter: text || null, page: null })}
      />
      <Checkbox
        label="Deleted subjects"
        value={deleted}
        onChange={value => setParams({ deleted: value, page: null })}
      />
    </>
  )
  return (
    <Page title="Schemas" description={level?.level && `Default compatibility: ${level.level}`} actions={actions}>
      <Loaded of={list}>
        {({ subjects, total }) => (
          <div>
            <Table
              label="Subjects"
              rows={subjects}
              rowKey={row => row.subject}
              columns={COLUMNS}
              pageSize={PAGE_SIZE}
              toolbar={toolbar}
              empty={<Empty title={search ? 'Nothing matches the filter' : 'No subjects'} />}
            />
            {(total > PAGE_SIZE || page > 1) && (
              <Pager
                page={page}
                size={PAGE_SIZE}
                count={total}
                onTurn={next => setParams({ page: next > 1 && next })}
              />
            )}
          </div>
        )}
      </Loaded>
      {isRegistering && <RegisterDialog onClose={() => setRegistering(false)} />}
    </Page>
  )
}

/** Lists the subject versions that use a schema id. Redirects to the only match, or to one in subject `near`. */
function SchemaId({ id, near }: { id: string; near: string | null }) {
  const versions = useData<SubjectVersion[]>(url('/api/schemas/id', { id, near }))
  const found = versions.data?.find(({ subject }, _, all) => subject === near || all.length === 1)
  useLayoutEffect(() => {
    if (found) navigate(links.subject(found.subject, { version: found.version }), { replace: true })
  }, [found])
  return (
    <Page title={`Schema ${id}`} back={BACK}>
      <Loaded of={versions}>
        {rows => (
          <Table
            label="Subjects"
            rows={rows}
            rowKey={row => `${row.version} ${row.subject}`}
            columns={[{ title: 'Subject', cell: row => <VersionLink {...row} /> }]}
            empty={<Empty title="All versions with this schema are deleted" />}
          />
        )}
      </Loaded>
    </Page>
  )
}
