interface ClosableServer {
  close(callback?: (error?: Error) => void): Promise<void> | void;
}

/**
 * Makes `io.close()` fail with the error of lost events, or pass it to its callback. Socket.IO ignores the error of an
 * adapter's `close`, so a script would exit with 0.
 */
export function failCloseAfterLoss(io: ClosableServer, takeLossError: () => Error | null): void {
  const close = io.close.bind(io);
  io.close = async (callback): Promise<void> => {
    if (callback !== undefined) return await close((error) => callback(takeLossError() ?? error));
    await close();
    const error = takeLossError();
    if (error !== null) throw error;
  };
}
