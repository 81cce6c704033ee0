"""Does what a person does in a console. It is a program, since a process has only one console.

    console.py interrupt PID         # press Ctrl-C in the console of a process
    console.py answer PROMPT WORD... # run a command; type standard input at its prompt

``answer`` prints the screen, and exits with the command's code.
"""

import os
import subprocess
import sys
import time

import win32api
import win32console
import win32file


def interrupt(pid: str) -> None:
    win32console.FreeConsole()
    win32console.AttachConsole(int(pid))
    win32api.SetConsoleCtrlHandler(lambda _event: True, True)
    win32console.GenerateConsoleCtrlEvent(win32console.CTRL_C_EVENT, 0)
    time.sleep(0.5)  # this process gets the event, too


def answer(prompt: str, *command: str) -> None:
    keys = os.open("CONIN$", os.O_RDWR)
    screen_descriptor = os.open("CONOUT$", os.O_RDWR)
    keyboard, screen = (
        win32console.PyConsoleScreenBufferType(win32file._get_osfhandle(descriptor))
        for descriptor in (keys, screen_descriptor)
    )

    def read_screen() -> str:
        size = screen.GetConsoleScreenBufferInfo()["Size"]
        return screen.ReadConsoleOutputCharacter(size.X * size.Y, win32console.PyCOORDType(0, 0))

    with subprocess.Popen(
        command, stdin=keys, stdout=screen_descriptor, stderr=screen_descriptor
    ) as process:
        while process.poll() is None and prompt not in read_screen():
            time.sleep(0.1)
        for letter in sys.stdin.buffer.read().decode():
            key = win32console.PyINPUT_RECORDType(win32console.KEY_EVENT)
            key.Char = letter
            key.KeyDown = True
            key.RepeatCount = 1
            key.VirtualKeyCode = 13 if letter == "\r" else 0
            keyboard.WriteConsoleInput([key])
    sys.stdout.buffer.write(" ".join(read_screen().split()).encode())
    sys.exit(process.returncode)


if __name__ == "__main__":
    {"interrupt": interrupt, "answer": answer}[sys.argv[1]](*sys.argv[2:])
