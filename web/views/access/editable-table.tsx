import type { ComponentChildren, ComponentType } from 'preact'
import { useState } from 'preact/hooks'
import { Button, type Column, Dialog, Empty, notify, Table } from '../../ui/index.js'
import { useInsistence } from './insistence.js'

export interface EditorProps<Row> {
  /** The row to edit, or null to add a row. */
  row: Row | null
  onClose(): void
}

/** Configures an EditableTable for one kind of row: users, ACLs or quotas. */
export interface Kind<Row> {
  readonly noun: string
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly emptyHint: string
  readonly Editor: ComponentType<EditorProps<Row>>
  nameOf(row: Row): string
  /** What the user must know before deleting the row. */
  warningOf(row: Row): ComponentChildren
  /** `force` is true if the user insists after the server has objected. */
  remove(row: Row, force: true | undefined): Promise<unknown>
}

export function EditableTable<Row>({ kind, rows }: { kind: Kind<Row>; rows: readonly Row[] }) {
  const { noun, columns, nameOf, Editor } = kind
  const [action, setAction] = useState<{ edit: Row | null } | { remove: Row } | null>(null)
  const close = () => setAction(null)
  const buttons = (row: Row) => (
    <div class="row-buttons">
      <Button writes isSmall aria-label={`Edit ${nameOf(row)}`} onClick={() => setAction({ edit: row })}>
        Edit
      </Button>
      <Button
        writes
        isSmall
        kind="danger"
        aria-label={`Delete ${nameOf(row)}`}
        onClick={() => setAction({ remove: row })}
      >
        Delete
      </Button>
    </div>
  )
  return (
    <>
      <Table
        label={kind.label}
        filterLabel={`Filter ${noun}s`}
        rows={rows}
        rowKey={nameOf}
        sort={columns[0]!.title.toLowerCase()}
        columns={[...columns, { title: 'Actions', cell: buttons, isActions: true }]}
        toolbar={
          <Button writes kind="primary" icon="plus" onClick={() => setAction({ edit: null })}>
            Add {noun}
          </Button>
        }
        empty={<Empty title={`No ${noun}s`}>{kind.emptyHint}</Empty>}
      />
      {action && 'edit' in action && <Editor row={action.edit} onClose={close} />}
      {action && 'remove' in action && <DeleteDialog kind={kind} row={action.remove} onClose={close} />}
    </>
  )
}

function DeleteDialog<Row>({ kind, row, onClose }: { kind: Kind<Row>; row: Row; onClose(): void }) {
  const { attempt, question } = useInsistence(kind.nameOf(row), 'Delete it anyway')
  const remove = async () => {
    const isDone = await attempt(force => kind.remove(row, force))
    if (isDone) notify(`Deleted the ${kind.noun}.`)
    return isDone
  }
  return (
    <Dialog title={`Delete ${kind.noun}`} submitLabel="Delete" isDestructive onSubmit={remove} onClose={onClose}>
      <p>
        <strong>{kind.nameOf(row)}</strong>
      </p>
      <p>{kind.warningOf(row)}</p>
      {question}
    </Dialog>
  )
}
