"""Writes and reads tables with pandas and DuckDB, in the current folder: `tables.py write`, `tables.py READER FILE`."""
import datetime
import json
import sys

import duckdb
import openpyxl
import pandas

TABLE = {
    "name": ["ink", 'Grüße, "x"\ty', None],
    "paid": [True, False, None],
    "count": [7, -3, None],
    "id": ["9007199254740993", "9223372036854775807", "1"],
    "zip": ["01067", "80331", "00501"],
    "rate": [0.5, 1e-05, 2.5e-20],
    "third": [1 / 3, -12.55, 2.5e22],
    "gap": [1.5, float("nan"), 2],
    "day": [datetime.date(2025, 1, day) for day in (1, 2, 31)],
}


def write():
    # LibreOffice opens this workbook. Its ids are text, because no spreadsheet can hold them as numbers.
    pandas.DataFrame(TABLE).to_excel("libreoffice.xlsx", index=False)
    pandas.DataFrame({"name": ["ink"], "id": [2**53 + 1]}).to_excel("libreoffice-rounded.xlsx", index=False)
    frame = pandas.DataFrame(TABLE).astype({"id": "int64"})
    frame.to_csv("pandas.csv", index=False)
    frame.to_csv("pandas.tsv", index=False, sep="\t")
    frame.to_csv("pandas-german.csv", index=False, sep=";", decimal=",")
    options = {"orient": "records", "date_format": "iso", "double_precision": 15}
    frame.astype({"count": "Int64"}).to_json("pandas.json", **options)
    frame.astype({"count": "Int64"}).to_json("pandas.jsonl", lines=True, **options)
    pandas.DataFrame({"name": ["ink", "pen"], "id": [2**53 + 1, None]}).to_csv("pandas-rounded.csv", index=False)
    formats = {"csv": "", "tsv": "(delimiter '\t')", "jsonl": "(format json)", "json": "(array)"}
    for extension, options in formats.items():
        duckdb.sql(f"copy (select * replace (count::int as count) from frame) to 'duckdb.{extension}' {options}")

    times = pandas.to_datetime(["2025-01-31T12:00:00.25Z"] * 3)
    special = pandas.DataFrame({"time": times, "gap": [1.5, float("-inf"), float("nan")]})
    special.to_csv("pandas-special.csv", index=False, na_rep="NaN")
    duckdb.sql("set timezone = 'Europe/Berlin'")
    for extension in ("csv", "json"):
        duckdb.sql(f"copy (select time, coalesce(gap, 'nan') as gap from special) to 'duckdb-special.{extension}'")


def read_pandas(file):
    return {name: [str(column.dtype), *map(str, column)] for name, column in pandas.read_csv(file).items()}


def read_duckdb(file):
    table = duckdb.read_csv(file)
    columns = zip(*table.fetchall())
    return {name: [str(kind), *map(str, cells)] for name, kind, cells in zip(table.columns, table.types, columns)}


def read_workbook(file):
    """The types of cells are n (number), s (text), b (boolean), d (date) and f (formula)."""
    return {
        head.value: ["".join(cell.data_type for cell in cells), *(str(cell.value) for cell in cells)]
        for head, *cells in openpyxl.load_workbook(file).active.columns
    }


if sys.argv[1] == "write":
    write()
else:
    readers = {"pandas": read_pandas, "duckdb": read_duckdb, "workbook": read_workbook}
    print(json.dumps(readers[sys.argv[1]](sys.argv[2])))
