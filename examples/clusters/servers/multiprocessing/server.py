"""A counter in shared memory, which the workers of a pool update under a lock."""

import multiprocessing

from counter import serve

total = multiprocessing.Value("q")


def add(amount: int) -> int:
    with total.get_lock():
        total.value += amount
        return total.value


def add_in_worker(amount: int) -> int:
    result = pool.apply(add, [amount])
    assert total.value >= result, "the parent does not see the worker's update"
    return result


with multiprocessing.Pool() as pool:
    serve(add_in_worker)
