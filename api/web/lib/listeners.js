// The listeners of one event that modules of the page tell each other about.

export class Listeners {
  all = new Set();

  /** Add a listener, and return a function that removes it. */
  add = (listener) => {
    this.all.add(listener);
    return () => this.all.delete(listener);
  };

  call(...values) {
    for (const listener of this.all) listener(...values);
  }
}
