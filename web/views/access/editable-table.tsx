import type { ComponentChildren, ComponentType } from 'preact'
import { useState } from 'preact/hooks'
import { Button, type Column, Dialog, Empty, notify, Table } from '../../ui/index.js'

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
  remove(row: Row): Promise<unknown>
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
  const remove = async (row: Row) => {
    await kind.remove(row)
    notify(`Deleted the ${noun}.`)
  }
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
      {action && 'remove' in action && (
        <Dialog
          title={`Delete ${noun}`}
          submitLabel="Delete"
          isDestructive
          onSubmit={() => remove(action.remove)}
          onClose={close}
        >
          <p>
            <strong>{nameOf(action.remove)}</strong>
          </p>
          <p>{kind.warningOf(action.remove)}</p>
        </Dialog>
      )}
    </>
  )
}
