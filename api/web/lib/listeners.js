// The listeners of one event that modules of the page tell each other about.

/** Call a listener. Its error is reported instead of thrown, so that the other listeners still run. */
export function notify(listener, ...values) {
  try {
    listener(...values);
  } catch (error) {
    reportError(error);
  }
}

export class Listeners {
  all = new Set();

  /** Add a listener, and return a function that removes it. */
  add = (listener) => {
    this.all.add(listener);
    return () => this.all.delete(listener);
  };

  call(...values) {
    for (const listener of this.all) notify(listener, ...values);
  }
}
