/** A file cannot be read or written as it was asked for. The message is for a person, and names the option that helps. */
export class TransferFailure extends Error {
  override readonly name = "TransferFailure";
}
