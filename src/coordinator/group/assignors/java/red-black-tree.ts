/** A red-black tree, as Java's HashMap uses for a crowded slot. The tree's shape affects the iteration order. */

type Side = 'left' | 'right'

interface Node<T> {
  item: T
  red: boolean
  parent: Node<T> | null
  left: Node<T> | null
  right: Node<T> | null
}

const opposite = (side: Side): Side => (side === 'left' ? 'right' : 'left')
const sideOf = <T>(node: Node<T>): Side => (node.parent!.left === node ? 'left' : 'right')

export class RedBlackTree<T> {
  readonly #compare: (a: T, b: T) => number
  #root: Node<T> | null = null

  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare
  }

  get rootItem(): T {
    return this.#root!.item
  }

  /** Whether the tree is so shallow that Java's HashMap would turn it back into a list at the next removal. */
  get shallow(): boolean {
    return !this.#root?.right || !this.#root.left?.left
  }

  find(item: T): T | undefined {
    return this.#nodeOf(item)?.item
  }

  /** Adds a new item. Returns the item that was its parent before the tree was rebalanced. */
  add(item: T): T | undefined {
    let parent: Node<T> | null = null
    let side: Side = 'left'
    for (let next = this.#root; next !== null; next = next[side]) {
      parent = next
      side = this.#compare(item, next.item) < 0 ? 'left' : 'right'
    }
    const node: Node<T> = { item, red: true, parent, left: null, right: null }
    if (parent === null) this.#root = node
    else parent[side] = node
    this.#separateRed(node)
    return parent?.item
  }

  /** Deletes an item that the tree contains. */
  delete(item: T): void {
    let node = this.#nodeOf(item)!
    if (node.left !== null && node.right !== null) {
      let successor = node.right
      while (successor.left !== null) successor = successor.left
      node.item = successor.item
      node = successor
    }
    const child = node.left ?? node.right
    if (child !== null) child.red = false
    else if (!node.red) this.#addBlack(node)
    this.#replace(node, child)
  }

  #nodeOf(item: T): Node<T> | null {
    let node = this.#root
    while (node !== null) {
      const order = this.#compare(item, node.item)
      if (order === 0) break
      node = order < 0 ? node.left : node.right
    }
    return node
  }

  /** Restores the rule that a red node has no red parent. */
  #separateRed(added: Node<T>): void {
    let node = added
    while (node.parent?.red) {
      const parent = node.parent
      const grandparent = parent.parent!
      const uncle = grandparent[opposite(sideOf(parent))]
      if (uncle?.red) {
        parent.red = false
        uncle.red = false
        grandparent.red = true
        node = grandparent
      } else if (sideOf(node) !== sideOf(parent)) {
        this.#rotateUp(node)
        node = parent
      } else {
        this.#rotateUp(parent)
      }
    }
    this.#root!.red = false
  }

  /** Rebalances the tree before a black leaf is deleted, by adding a black node to the path to that leaf. */
  #addBlack(leaf: Node<T>): void {
    let node = leaf
    while (node.parent !== null && !node.red) {
      const side = sideOf(node)
      const sibling = node.parent[opposite(side)]!
      const near = sibling[side]
      const far = sibling[opposite(side)]
      if (sibling.red) {
        this.#rotateUp(sibling)
      } else if (far?.red) {
        this.#rotateUp(sibling)
        node = far
      } else if (near?.red) {
        this.#rotateUp(near)
      } else {
        sibling.red = true
        node = node.parent
      }
    }
    node.red = false
  }

  /** Rotates a node into the place of its parent. The two exchange their colours. */
  #rotateUp(node: Node<T>): void {
    const parent = node.parent!
    const side = sideOf(node)
    const inner = node[opposite(side)]
    this.#replace(parent, node)
    parent[side] = inner
    if (inner !== null) inner.parent = parent
    node[opposite(side)] = parent
    parent.parent = node
    const red = node.red
    node.red = parent.red
    parent.red = red
  }

  #replace(node: Node<T>, replacement: Node<T> | null): void {
    if (node.parent === null) this.#root = replacement
    else node.parent[sideOf(node)] = replacement
    if (replacement !== null) replacement.parent = node.parent
  }
}
