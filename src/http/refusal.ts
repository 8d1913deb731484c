/** Why a request is not run: the status of the response, and the text of its `error`. */
export class Refusal {
  readonly status: number;
  readonly error: string;

  constructor(status: number, error: string) {
    this.status = status;
    this.error = error;
  }
}
